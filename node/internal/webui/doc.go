// Package webui serves Kubo's web UI, which is itself IPFS content.
package webui
