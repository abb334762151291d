// Package packages builds Holdfast's archive and Debian package, installs them and "go install"
// in scratch roots, and runs the installed programs.
package packages
