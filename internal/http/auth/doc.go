// Package auth authenticates HTTP requests by password, access token, API token or client
// certificate. It throttles failed logins and limits the request rate of namespaces. Package
// httpserver applies it to every API and writes the responses; package route checks scopes.
package auth
