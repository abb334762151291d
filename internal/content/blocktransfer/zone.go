package blocktransfer

// Zone is the tag and the value that nearby peers share. The zero value contains no peer.
type Zone struct{ Tag, Value string }

// ZoneOf returns the zone of a peer with the given tags: its tag "zone", or else the largest failure
// domain in spreadBy, the tags across which replicas are spread, for which it has a value.
func ZoneOf(tags map[string]string, spreadBy []string) Zone {
	for _, tag := range append([]string{"zone"}, spreadBy...) {
		if tags[tag] != "" {
			return Zone{tag, tags[tag]}
		}
	}
	return Zone{}
}
