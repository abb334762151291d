package events

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/state"
)

// localLog applies commands at once. Like the Raft log, it refuses one that does not fit in an entry.
type localLog struct{ *state.Pinset }

func (l localLog) Propose(_ context.Context, cmd agreement.Command) (*state.Result, error) {
	data := cmd.Encode()
	if len(data) > 512<<10 {
		return nil, api.Errorf(api.CodeTooLarge, "the command has %d bytes", len(data))
	}
	results, err := l.Apply(l.Applied()+1, [][]byte{data})
	if err != nil {
		return nil, err
	}
	result := results[0].(*state.Result)
	if result.Err != nil {
		return nil, result.Err
	}
	return result, nil
}

func hash(i int) multihash.Multihash {
	sum, _ := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1) // a known hash function cannot fail
	return sum
}

// newLocalLog returns the log of a new cluster that records events.
func newLocalLog(t *testing.T) localLog {
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pinset.Close() })
	log, founder := localLog{pinset}, api.Member{CommandVersion: state.CommandVersion}
	if err := founder.ID.UnmarshalBinary(hash(-1)); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range []agreement.Command{state.InitClusterCommand{ClusterID: "c", Member: founder}, state.RaiseVersionCommand{Version: api.EventsSince}} {
		if _, err := log.Propose(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	return log
}

// failingHolder reports that every pin has failed with this message.
type failingHolder string

func (message failingHolder) StatusOf(_ context.Context, pins []api.Pin, _ api.StatusQuery) (out []api.GlobalPinInfo) {
	for _, pin := range pins {
		out = append(out, api.GlobalPinInfo{Cid: pin.Cid,
			PeerMap: map[string]api.PinInfoShort{"holder": {Status: api.StatusPinError, Error: string(message)}}})
	}
	return out
}

func (failingHolder) StatusOfClaim(_ api.Claim, _ api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo {
	return info
}

// The outcomes of one round can exceed a log entry. If the round failed for that, so would every later one.
func TestManyLongFailuresAreRecorded(t *testing.T) {
	const count = 1000
	log, now := newLocalLog(t), time.Unix(1e9, 0)
	pinset := log.Pinset
	var commands []agreement.Command
	for i := range count {
		commands = append(commands, state.PinCommand{At: now, Action: "pin", Pin: api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash(i))), Type: api.TypeData,
			MaxDepth: -1, PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: api.Everywhere, ReplicationFactorMax: api.Everywhere}}})
	}
	for _, cmd := range commands {
		if _, err := log.Propose(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	holder := failingHolder(strings.Repeat("x", 2*maxMessage))
	s := &Settler{State: pinset, Log: log, Statuses: holder, Wall: time.Now, Watcher: watch.Over(pinset, holder.StatusOf)}
	s.backlog = watch.NewBacklog(s.Watcher.Subscribe(watch.Options{}), s.scan)
	defer s.backlog.Close()
	var cids []api.Cid
	for _, cmd := range commands {
		cids = append(cids, cmd.(state.PinCommand).Pin.Cid)
	}
	updates, err := s.Watcher.Fresh(t.Context(), cids...)
	err = errors.Join(err, s.find(), s.settle(t.Context(), updates), s.settle(t.Context(), updates))
	failed, _, readErr := pinset.Events(api.EventID{}, api.EventFilter{Types: []api.EventType{api.EventPinFailed}}, 3*count)
	if err != nil || readErr != nil || len(failed) != count {
		t.Errorf("%d of %d failures were recorded: %v, %v", len(failed), count, err, readErr)
	}
}
