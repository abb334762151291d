// Package recorded replays the recorded requests of third-party clients, and checks the response fields that they read.
package recorded
