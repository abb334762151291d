package health

// CutOff reports whether this peer has had no responsive leader for longer than an election takes.
func (c *Health) CutOff() bool {
	lostFor, _ := c.leaderLoss.lostFor()
	return lostFor >= noLeaderGrace
}
