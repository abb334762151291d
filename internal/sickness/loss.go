package sickness

const (
	lossRounds = 6
	// roundWeight is the most packets that one round counts for, so that traffic from before a fault does not hide it.
	roundWeight = 20
	// minPackets is the smallest sample from which a loss is computed.
	minPackets = 24
	// minLossyRounds tells lasting loss from an outage, whose retransmissions show in its first and last round.
	minLossyRounds = 3
	// busyBytes in a round show that a link works. It then drops packets because it is full.
	busyBytes = 1 << 20
)

// Round is the traffic with one peer in about two seconds.
type Round struct {
	Sent     int    // packets with data, including Resent
	Resent   int    // retransmissions
	Needless int    // retransmissions of packets that had arrived
	Bytes    uint64 // acknowledged or received
}

// LossWindow estimates the packet loss towards one peer from its last rounds. The zero value is ready to use.
type LossWindow struct {
	rounds [lossRounds]Round
	next   int
}

// Add replaces the oldest round.
func (w *LossWindow) Add(r Round) {
	switch {
	case r.Bytes == 0: // silence is for the failure detector
		r = Round{}
	case r.Bytes >= busyBytes:
		r = Round{Sent: roundWeight}
	}
	w.rounds[w.next], w.next = r, (w.next+1)%lossRounds
}

// Suspicious reports whether there were enough retransmissions to measure the links more closely.
func (w *LossWindow) Suspicious() bool {
	resent := 0
	for _, r := range w.rounds {
		if 100*r.Resent >= lossLimit*r.Sent {
			resent += r.Resent
		}
	}
	return resent >= 2
}

// Percent returns the share of lost packets, or false if it is too early to say.
func (w *LossWindow) Percent() (int, bool) {
	var sent, lost float64
	lossy := 0
	for _, r := range w.rounds {
		share, weight := float64(r.Resent-r.Needless)/float64(max(r.Sent, 1)), float64(min(r.Sent, roundWeight))
		if sent, lost = sent+weight, lost+share*weight; 100*share >= cleanLoss {
			lossy++
		}
	}
	if sent < minPackets {
		return 0, false
	}
	percent := max(0, int(100*lost/sent))
	return percent, percent < cleanLoss || lossy >= minLossyRounds
}
