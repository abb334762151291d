// Package reported reads addresses of content as people paste them from abuse reports, mail and tickets. It uses
// no network.
package reported
