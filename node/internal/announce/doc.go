// Package announce extends Kubo's announcing (providing) of CIDs to the public network, and reports
// its progress.
package announce
