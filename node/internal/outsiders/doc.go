// Package outsiders keeps a public IPFS node connected to DHT servers outside its cluster.
//
// It takes over from boxo's bootstrapper after the start. That one counts members, saves peers only once an
// hour, and never reaches the saved ones if a dial of a bootstrap node times out.
package outsiders
