package telemetry

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-ipfs/holdfast/api"
)

// metricDef is a metric that is read from the Snapshot at each scrape.
type metricDef struct {
	name, kind, help string
	labels           []string
	read             func(p Snapshot, emit emit)
}

type emit func(value float64, labels ...string)

// part returns one optional section of a Snapshot, or nil if the section is absent.
type part[T any] func(Snapshot) *T

// each returns a metricDef.read function that calls read with the section, if it is present.
func (get part[T]) each(read func(*T, emit)) func(Snapshot, emit) {
	return func(s Snapshot, emit emit) {
		if t := get(s); t != nil {
			read(t, emit)
		}
	}
}

// value is like each, for a metric with one value and no labels.
func (get part[T]) value(read func(*T) float64) func(Snapshot, emit) {
	return get.each(func(t *T, emit emit) { emit(read(t)) })
}

var (
	raft       part[Raft]       = func(s Snapshot) *Raft { return s.Raft }
	pinset     part[Pinset]     = func(s Snapshot) *Pinset { return s.Pinset }
	namespaces part[Namespaces] = func(s Snapshot) *Namespaces { return s.Namespaces }
	tracker    part[Tracker]    = func(s Snapshot) *Tracker { return s.Tracker }
	node       part[Node]       = func(s Snapshot) *Node { return s.Node }
	announcing part[Announcing] = func(s Snapshot) *Announcing { return cmp.Or(s.Node, &Node{}).Announcing }
	repair     part[Repair]     = func(s Snapshot) *Repair { return s.Repair }
	moves      part[Moves]      = func(s Snapshot) *Moves { return s.Moves }
	drain      part[Drain]      = func(s Snapshot) *Drain { return s.Drain }
)

var metricDefs = slices.Concat(raftDefs, pinDefs, eventDefs, webhookDefs, backupDefs, workerDefs, nodeDefs, publicDefs, diskDefs, zoneDefs, readCacheDefs, servedDefs, otherDefs)

var raftDefs = []metricDef{
	{"holdfast_raft_state", gauge, "1 for this peer's current Raft state: follower, candidate, leader or shutdown.", []string{"state"}, raft.each(readState)},
	{"holdfast_raft_leader_known", gauge, "1 if this peer knows a leader.", nil, raft.value(func(r *Raft) float64 { return oneIf(r.LeaderKnown) })},
	{"holdfast_raft_leader_changes_total", counter, "Times this peer learned of a leader, even the same one again.", nil, raft.value(func(r *Raft) float64 { return float64(r.LeaderChanges) })},
	{"holdfast_raft_term", gauge, "Current Raft term.", nil, raft.value(func(r *Raft) float64 { return float64(r.Term) })},
	{"holdfast_raft_last_index", gauge, "Index of the last log entry, committed or not.", nil, raft.value(func(r *Raft) float64 { return float64(r.LastIndex) })},
	{"holdfast_raft_commit_index", gauge, "Index of the last entry known to be committed.", nil, raft.value(func(r *Raft) float64 { return float64(r.CommitIndex) })},
	{"holdfast_raft_applied_index", gauge, "Index of the last entry applied to the pinset.", nil, raft.value(func(r *Raft) float64 { return float64(r.AppliedIndex) })},
	{"holdfast_raft_proposals_waiting", gauge, "Writes waiting to be batched into a log entry.", nil, raft.value(func(r *Raft) float64 { return float64(r.Waiting) })},
	{"holdfast_raft_last_contact_seconds", gauge, "Time since the last contact with the leader; 0 on the leader, absent if there was none.", nil, raft.each(readContact)},
	{"holdfast_raft_snapshot_index", gauge, "Index of the newest snapshot on disk; 0 without one.", nil, raft.value(func(r *Raft) float64 { return float64(r.SnapshotIndex) })},
	{"holdfast_raft_snapshot_size_bytes", gauge, "Size of the newest snapshot.", nil, raft.value(func(r *Raft) float64 { return float64(r.SnapshotBytes) })},
	{"holdfast_raft_snapshot_timestamp_seconds", gauge, "Unix time of the newest snapshot; absent without one.", nil, raft.each(readSnapshotTime)},
	{"holdfast_raft_log_bytes_total", counter, "Bytes of log entries applied since the process started.", nil, raft.value(func(r *Raft) float64 { return float64(r.LoggedBytes) })},
	{"holdfast_raft_log_since_snapshot_bytes", gauge, "Bytes of log entries applied since the last snapshot or the process start, whichever is later.", nil, raft.value(func(r *Raft) float64 { return float64(r.SinceSnapshotBytes) })},
}

var pinDefs = []metricDef{
	{"holdfast_pinset_pins", gauge, "Pins in the cluster.", nil, pinset.value(func(p *Pinset) float64 { return float64(p.Pins) })},
	{"holdfast_pinset_everywhere_pins", gauge, "Pins that are allocated to every peer.", nil, pinset.value(func(p *Pinset) float64 { return float64(p.Everywhere) })},
	{"holdfast_pinset_local_pins", gauge, "Pins that are allocated to this peer.", nil, pinset.value(func(p *Pinset) float64 { return float64(p.Local) })},
	{"holdfast_pinset_size_bytes", gauge, "Disk space used by the pinset database.", nil, pinset.value(func(p *Pinset) float64 { return float64(p.DiskBytes) })},
	{"holdfast_namespaces", gauge, "Namespaces other than the default one.", nil, namespaces.value(func(n *Namespaces) float64 { return float64(n.Count) })},
	{"holdfast_namespace_claims", gauge, "Claims in all namespaces but the default one.", nil, namespaces.value(func(n *Namespaces) float64 { return float64(n.Claims) })},
	{"holdfast_namespace_pending_claims", gauge, "Those of the claims whose content is not complete yet.", nil, namespaces.value(func(n *Namespaces) float64 { return float64(n.Pending) })},
	{"holdfast_namespace_charged_bytes", gauge, "Logical bytes charged to all namespaces but the default one.", nil, namespaces.value(func(n *Namespaces) float64 { return float64(n.Bytes) })},
	{"holdfast_tracker_pins", gauge, "Pins of this peer by status.", []string{"status"}, tracker.each(readStatuses)},
	{"holdfast_tracker_tenant_failing_pins", gauge, "The part of holdfast_tracker_pins that only tenants can fix, such as pins over quota " +
		"or without a provider, by status: pin_error or pinning.", []string{"status"}, tracker.each(readTenantStatuses)},
	{"holdfast_tracker_queue_length", gauge, "Pins queued or in progress on this peer.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.Queue) })},
	{"holdfast_tracker_parked_fetches", gauge, "Fetches that are currently receiving no blocks.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.Parked) })},
	{"holdfast_tracker_workers", gauge, "Current limit on concurrent fetches of multi-block pins; see pins.concurrent.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.Workers) })},
	{"holdfast_tracker_attempts_total", counter, "Attempts to pin or unpin by result: pinned, unpinned or failed.", []string{"result"}, tracker.each(readAttempts)},
	{"holdfast_tracker_failures_total", counter, "Failed attempts to pin or unpin, by the reason in the pin's status.", []string{"reason"}, tracker.each(readFailures)},
	{"holdfast_tracker_pinned_bytes", gauge, "Total size of the pinned pins. A shared block counts once per pin.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.HeldBytes) })},
	{"holdfast_scrub_progress_ratio", gauge, "Progress of the current or last scrub, from 0 to 1.", nil, tracker.value(func(t *Tracker) float64 { return t.ScrubProgress })},
	{"holdfast_scrub_completed_timestamp_seconds", gauge, "Unix time at which the last scrub completed; absent if none has.", nil, tracker.each(readScrubEnd)},
	{"holdfast_scrub_blocks_total", counter, "Blocks read by scrubs.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.ScrubbedBlocks) })},
	{"holdfast_scrub_bytes_total", counter, "Bytes read by scrubs.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.ScrubbedBytes) })},
	{"holdfast_scrub_lost_pins_total", counter, "Pins that scrubs found incomplete.", nil, tracker.value(func(t *Tracker) float64 { return float64(t.ScrubLost) })},
	{"holdfast_repair_lost_peers", gauge, "Peers with replicas that have been down longer than the grace period; 0 except on the leader.", nil, repair.value(func(r *Repair) float64 { return float64(r.LostPeers) })},
	{"holdfast_repair_lost_replicas", gauge, "Replicas on lost peers that wait to be reallocated; 0 except on the leader.", nil, repair.value(func(r *Repair) float64 { return float64(r.LostReplicas) })},
	{"holdfast_repair_pins_total", counter, "Pins that this peer, as leader, tried to repair, by result: moved or failed.", []string{"result"}, repair.each(readRepairs)},
	{"holdfast_drain_peers", gauge, "Peers being drained.", nil, drain.value(func(d *Drain) float64 { return float64(d.Peers) })},
	{"holdfast_drain_pins", gauge, "Pins that draining peers still hold.", nil, drain.value(func(d *Drain) float64 { return float64(d.PinsLeft) })},
	{"holdfast_drain_pins_total", counter, "Pins that this peer, as leader, tried to move off draining peers, by result: moved or failed.", []string{"result"}, drain.each(readDrains)},
	{"holdfast_maintenance_peers", gauge, "Members in maintenance, whose replicas are not moved away.", nil, moves.value(func(m *Moves) float64 { return float64(m.InMaintenance) })},
	{"holdfast_rebalance_running", gauge, "1 while a rebalance is running.", nil, moves.value(func(m *Moves) float64 { return oneIf(m.Rebalancing) })},
	{"holdfast_rebalance_bytes", gauge, "Bytes that the rebalance still has to move; 0 except on the leader.", nil, moves.value(func(m *Moves) float64 { return float64(m.ToBalance) })},
	{"holdfast_policy_running", gauge, "1 while new defaults are being applied to existing pins.", nil, moves.value(func(m *Moves) float64 { return oneIf(m.ApplyingPolicy) })},
	{"holdfast_moved_pins_total", counter, "Pins that this peer, as leader, tried to reallocate, " +
		"by reason (as in 'cluster-ctl repair status') and result: moved or failed.", []string{"reason", "result"}, moves.each(readReasons)},
	{"holdfast_moved_bytes_total", counter, "Bytes that this peer, as leader, allocated to new holders, by reason. Pins of unknown size are not counted.", []string{"reason"}, moves.each(readBytes)},
}

var nodeDefs = []metricDef{
	{"holdfast_node_repository_bytes", gauge, "Disk space used by the IPFS repository.", nil, readSize(func(n *Node) *uint64 { return n.RepoBytes })},
	{"holdfast_node_free_bytes", gauge, "Space available for new blocks, given the disk, ipfs.storage_max and the reserve.", nil, readSize(func(n *Node) *uint64 { return n.FreeBytes })},
	{"holdfast_node_connected_nodes", gauge, "IPFS nodes connected to this peer's node.", nil, node.value(func(n *Node) float64 { return float64(n.Connected) })},
	{"holdfast_node_verified_blocks_total", counter, "Blocks read from disk and verified against their CIDs.", nil, node.value(func(n *Node) float64 { return float64(n.Verified) })},
	{"holdfast_node_damaged_blocks", gauge, "Corrupt blocks on disk that have not been fetched again yet.", nil, node.value(func(n *Node) float64 { return float64(n.Damaged) })},
	{"holdfast_node_damage_found_total", counter, "Blocks found to be corrupt.", nil, node.value(func(n *Node) float64 { return float64(n.DamageFound) })},
	{"holdfast_node_fetched_blocks_total", counter, "Blocks fetched from other nodes for pins.", nil, node.value(func(n *Node) float64 { return float64(n.FetchedBlocks) })},
	{"holdfast_node_fetched_bytes_total", counter, "Bytes fetched from other nodes for pins.", nil, node.value(func(n *Node) float64 { return float64(n.FetchedBytes) })},
	{"holdfast_node_fetch_waited_seconds_total", counter, "Total time that fetches waited for pins.bytes_per_second.", nil, node.value(func(n *Node) float64 { return n.FetchWaited.Seconds() })},
	{"holdfast_node_announce_online", gauge, "1 while the node can announce its pins' roots to the public network. " +
		"All announce metrics are absent if ipfs.public is false or the node is external.", nil, announcing.value(func(a *Announcing) float64 { return oneIf(a.Online) })},
	{"holdfast_node_announce_scheduled_cids", gauge, "CIDs that are re-announced periodically.", nil, announcing.value(func(a *Announcing) float64 { return float64(a.Scheduled) })},
	{"holdfast_node_announce_waiting_cids", gauge, "CIDs waiting for their first announcement; until then they cannot be discovered.", nil, announcing.value(func(a *Announcing) float64 { return float64(a.Waiting) })},
	{"holdfast_node_announce_late_seconds", gauge, "Approximate delay of the most overdue re-announcement. " +
		"Announcements are repeated every ipfs.provide_interval (default 22 hours) and expire after two days.", nil, announcing.value(func(a *Announcing) float64 { return a.Late.Seconds() })},
	{"holdfast_node_announced_cids_total", counter, "Successful announcements of a CID, including repeats.", nil, announcing.value(func(a *Announcing) float64 { return float64(a.Announced) })},
	{"holdfast_node_announce_failures_total", counter, "Failed announcements of a CID, including repeats.", nil, announcing.value(func(a *Announcing) float64 { return float64(a.FailedToAnnounce) })},
	{"holdfast_node_gc_runs_total", counter, "GC runs.", nil, node.value(func(n *Node) float64 { return float64(n.GCRuns) })},
	{"holdfast_node_gc_failures_total", counter, "Failed GC runs.", nil, node.value(func(n *Node) float64 { return float64(n.GCFailures) })},
	{"holdfast_node_gc_duration_seconds_total", counter, "Total duration of GC runs.", nil, node.value(func(n *Node) float64 { return n.GCTime.Seconds() })},
	{"holdfast_node_gc_freed_blocks_total", counter, "Blocks removed by GC.", nil, node.value(func(n *Node) float64 { return float64(n.FreedBlocks) })},
	{"holdfast_node_gc_freed_bytes_total", counter, "Bytes removed by GC.", nil, node.value(func(n *Node) float64 { return float64(n.FreedBytes) })},
}

var otherDefs = []metricDef{
	{"holdfast_build_info", gauge, "Always 1; the labels give the program's version.", []string{"version", "commit"}, func(p Snapshot, emit emit) { emit(1, p.Version, p.Commit) }},
	{"holdfast_alert", gauge, "1 for each active alert of this peer, by name; absent if there is none.", []string{"name"}, func(p Snapshot, emit emit) {
		names := slices.Concat(p.Alerts, p.TenantAlerts)
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			emit(1, name)
		}
	}},
	{"holdfast_notice", gauge, "Like holdfast_alert, for the alerts whose cause may be intended, which that omits.", []string{"name"}, func(p Snapshot, emit emit) {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(p.Notices))) {
			emit(1, name)
		}
	}},
	{"holdfast_tenant_alert", gauge, "1 for each alert in holdfast_alert that only tenants cause.", []string{"name"}, func(p Snapshot, emit emit) {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(p.TenantAlerts))) {
			if !slices.Contains(p.Alerts, name) {
				emit(1, name)
			}
		}
	}},
}

var raftStates = []string{"follower", "candidate", "leader", "shutdown"}

func readState(r *Raft, emit emit) {
	for _, state := range raftStates {
		emit(oneIf(state == r.State), state)
	}
}

func readContact(r *Raft, emit emit) {
	if r.LastContact >= 0 {
		emit(r.LastContact.Seconds())
	}
}

func readSnapshotTime(r *Raft, emit emit) { emitTime(r.SnapshotTime, emit) }
func readScrubEnd(t *Tracker, emit emit)  { emitTime(t.ScrubEnded, emit) }

func emitTime(t time.Time, emit emit) {
	if !t.IsZero() {
		emit(float64(t.UnixMilli()) / 1000)
	}
}

func readStatuses(t *Tracker, emit emit) {
	for status, n := range t.Pins {
		emit(float64(n), status.String())
	}
}

func readTenantStatuses(t *Tracker, emit emit) {
	for status, n := range t.TenantPins {
		emit(float64(n), status.String())
	}
}

func readAttempts(t *Tracker, emit emit) {
	var failed uint64
	for _, n := range t.Failed {
		failed += n
	}
	emit(float64(t.Pinned), "pinned")
	emit(float64(t.Unpinned), "unpinned")
	emit(float64(failed), "failed")
}

func readFailures(t *Tracker, emit emit) {
	for _, reason := range api.PinReasons() {
		emit(float64(t.Failed[reason]), string(reason))
	}
}

func readRepairs(r *Repair, emit emit) {
	emit(float64(r.Moved), "moved")
	emit(float64(r.Failed), "failed")
}

func readDrains(d *Drain, emit emit) {
	emit(float64(d.Moved), "moved")
	emit(float64(d.Failed), "failed")
}

func readReasons(m *Moves, emit emit) {
	for _, r := range m.Reasons {
		emit(float64(r.Moved), r.Name, "moved")
		emit(float64(r.Failed), r.Name, "failed")
	}
}

func readBytes(m *Moves, emit emit) {
	for _, r := range m.Reasons {
		emit(float64(r.Bytes), r.Name)
	}
}

func readSize(size func(*Node) *uint64) func(Snapshot, emit) {
	return node.each(func(n *Node, emit emit) {
		if bytes := size(n); bytes != nil {
			emit(float64(*bytes))
		}
	})
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// knownCode maps unknown error codes to CodeInternal, so that other peers cannot create labels.
func knownCode(code api.Code) api.Code {
	if slices.Contains(api.Codes(), code) {
		return code
	}
	return api.CodeInternal
}

// collector is the prometheus.Collector of all metricDefs.
type collector struct {
	metrics *Metrics
	descs   []*prometheus.Desc // parallel to metricDefs
}

func newCollector(m *Metrics) *collector {
	r := &collector{metrics: m}
	for _, def := range metricDefs {
		m.add(def.name, def.kind, def.help, def.labels)
		r.descs = append(r.descs, prometheus.NewDesc(def.name, def.help, def.labels, nil))
	}
	return r
}

func (r *collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range r.descs {
		out <- desc
	}
}

func (r *collector) Collect(out chan<- prometheus.Metric) {
	source := r.metrics.source.Load()
	if source == nil {
		return
	}
	snapshot := (*source)()
	for i, def := range metricDefs {
		kind := prometheus.GaugeValue
		if def.kind == counter {
			kind = prometheus.CounterValue
		}
		def.read(snapshot, func(value float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(r.descs[i], kind, value, labels...)
		})
	}
}
