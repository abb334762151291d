//go:build e2e

// Package compose runs the deployment in docker-compose.yml on a real Docker engine, through common operator tasks.
//
// Without an engine it prints a warning and tests nothing. It uses the engine's Compose v2, or
// builds a pinned version into the user's cache directory. If the golang image is missing, it
// imports a substitute made from this machine's Go and module cache, so the build needs no registry.
package compose
