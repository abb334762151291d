// Package reported reads the addresses in abuse reports. It uses no network.
package reported
