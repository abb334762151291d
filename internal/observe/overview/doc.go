// Package overview summarizes the entire cluster on any peer: the verdict of GET /health/check, and
// the figures and recent history of GET /overview. It reads counters and the peers' reports, so its
// cost does not depend on the number of pins.
package overview
