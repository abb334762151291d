// Package targettest checks the contract of target.Target, for every kind of target.
package targettest
