// Package ipnsrecord signs and verifies IPNS records. It uses no node and no network.
package ipnsrecord
