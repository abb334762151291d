// Package apitest provides shared test fixtures for package api: fully populated pin options, and
// CID and path strings with their expected meaning.
package apitest
