// Package orbitlog writes and reads OrbitDB databases for tests. It shares no code and no CBOR library
// with package orbitdb, and reproduces the CIDs that OrbitDB's own tests expect. It panics on errors.
package orbitlog
