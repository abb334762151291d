// Package deploy checks docker-compose.yml and the files in deploy/ without running a container engine.
package deploy
