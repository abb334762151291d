package telemetry

import "github.com/holdfast-ipfs/holdfast/api"

var diskDefs = []metricDef{
	{"holdfast_disk_state", gauge, "1 for the state of each directory that holds packs, as in 'cluster-ctl disks ls'.", []string{"path", "state"},
		node.each(func(n *Node, emit emit) {
			for _, d := range n.Disks {
				emit(1, d.Path, string(d.State))
			}
		})},
	{"holdfast_disk_pack_bytes", gauge, "Size of the packs on a usable disk.", []string{"path"}, readDisks(func(d api.Disk) uint64 { return d.PackBytes })},
	{"holdfast_disk_free_bytes", gauge, "Free space of a usable disk's file system.", []string{"path"}, readDisks(func(d api.Disk) uint64 { return d.FreeBytes })},
	{"holdfast_disk_size_bytes", gauge, "Size of a usable disk's file system.", []string{"path"}, readDisks(func(d api.Disk) uint64 { return d.TotalBytes })},
}

func readDisks(bytes func(api.Disk) uint64) func(Snapshot, emit) {
	return node.each(func(n *Node, emit emit) {
		for _, d := range n.Disks {
			if d.State.Usable() {
				emit(float64(bytes(d)), d.Path)
			}
		}
	})
}
