// Package netconf holds the network settings of the embedded IPFS node for which package config exports
// no field of their own, and the rules about addresses that go with them.
package netconf
