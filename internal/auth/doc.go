// Package auth authenticates HTTP requests by password, access token or client
// certificate, and throttles failed logins. Package httpserver applies it to every
// API and writes the responses.
package auth
