// Package trackerseam declares what the daemon and the embedded node give the pin tracker beyond its
// released dependencies. It is internal so that packages node and pintracker export none of it.
package trackerseam
