// Package ipnskey reads private keys in the two formats of 'ipfs key export'.
package ipnskey
