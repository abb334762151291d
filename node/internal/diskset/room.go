package diskset

// NearlyFull reports whether the volume is down to the space that is kept free.
func (v *Volume) NearlyFull() bool {
	room := v.room()
	return room.Total > 0 && room.available() == 0
}
