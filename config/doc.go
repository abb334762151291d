// Package config loads and validates the settings of a peer from service.json, the environment and
// --set flags. It also translates the settings of an IPFS Cluster peer.
package config
