package mirror

import "testing"

func TestRepairAfterTheClockIsSetBack(t *testing.T) {
	f := newFollowing(t, 1<<20)
	entries := f.entries(2, 1000)
	f.publish(entries...)
	_ = f.sync()
	delete(f.claims, f.kept()[0].ID)
	f.now = f.now.AddDate(-1, 0, 0)
	_ = f.sync()
	f.want("after the repair", true, entries...)
}
