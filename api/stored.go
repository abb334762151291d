package api

// WantedCopies returns how many complete copies make a pin stored if enough peers can take it: two, or its minimum
// replication factor if that is more, and never more than its maximum.
func (o PinOptions) WantedCopies() int {
	if o.ReplicationFactorMin == Everywhere {
		return 2
	}
	return max(1, o.ReplicationFactorMin, min(2, o.ReplicationFactorMax))
}

// StoredAt returns the number of complete copies at which the pin is stored, given its status: WantedCopies, or one
// on each holder if the leader has found fewer. A holder that is slow, fails or does not answer does not lower it.
func (p Pin) StoredAt(info GlobalPinInfo) int {
	if len(p.Allocations) > 0 {
		return min(p.WantedCopies(), len(p.Allocations))
	}
	holders := 0
	for _, report := range info.PeerMap {
		if report.Status != StatusRemote {
			holders++
		}
	}
	return max(1, p.ReplicationFactorMin, min(p.WantedCopies(), holders))
}
