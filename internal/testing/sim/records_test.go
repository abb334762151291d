package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// numbers has the name of a kind with a claim form. Simulated peers run no follows.
var numbers = records.Kind[int]{Name: "follow"}

// withRecords calls do on a peer that has caught up.
func (c *Cluster) withRecords(p *Peer, do func(context.Context, records.Table) error) error {
	return c.use(p, requestTimeout, func(ctx context.Context, proc *process) error {
		if err := proc.daemon.Cluster().Barrier(ctx); err != nil {
			return api.Errorf(api.CodeNoLeader, "nothing was sent: %w", err)
		}
		return do(caller.Self(ctx), records.NewTable(proc.daemon.Cluster(), proc.daemon.Pinset()))
	})
}

// recordOwner is the only writer of one record, and gives it a new number each time. 0 stands for no record.
type recordOwner struct {
	name      string
	written   int
	possible  []int // the last acknowledged number, and the later ones that are in doubt
	creations []int // in doubt; they name no revision, so later writes do not rule them out
}

func (o *recordOwner) read(c *Cluster, table records.Table) (records.Entry[int], error) {
	entry, err := numbers.In(table).Get(api.DefaultNamespace, o.name)
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return entry, err
	}
	if !slices.Contains(o.possible, entry.Value) && !slices.Contains(o.creations, entry.Value) {
		c.fail("INV-RECORD", "a record has the number %d; its owner knows %+v", entry.Value, *o)
	}
	return entry, nil
}

func (o *recordOwner) step(c *Cluster, rng *rand.Rand) {
	var sent *records.Entry[int]
	err := c.withRecords(c.randomPeer(rng), func(ctx context.Context, table records.Table) error {
		entry, err := o.read(c, table)
		if err != nil {
			return err
		}
		if sent, entry.Value = &entry, 0; entry.Revision != 0 && rng.IntN(3) == 0 {
			return numbers.In(table).Remove(ctx, entry.Namespace, entry.Name)
		}
		o.written++
		entry.Value = o.written
		return numbers.In(table).Put(ctx, entry)
	})
	switch {
	case sent == nil || hadNoEffect(err):
	case err == nil:
		o.possible = []int{sent.Value}
	case sent.Revision == 0:
		o.creations = append(o.creations, sent.Value)
	default:
		o.possible = append(o.possible, sent.Value)
	}
}

// beginRecords starts clients that write and remove records of their own, increment a shared one, and run the
// migration as a deposed leader would. end checks that no increment was lost or repeated.
func (c *Cluster) beginRecords() (end func()) {
	c.until("the shared record", func() error {
		return c.withRecords(c.Leader(), func(ctx context.Context, table records.Table) error {
			return numbers.In(table).Set(ctx, api.DefaultNamespace, "shared", 0)
		})
	})
	var acknowledged, inDoubt atomic.Int64
	increment := func(p *Peer) (sum int, err error) {
		sent := false
		err = c.withRecords(p, func(ctx context.Context, table records.Table) (err error) {
			sum, err = numbers.In(table).Update(ctx, api.DefaultNamespace, "shared", func(n *int) error { *n, sent = *n+1, true; return nil })
			return err
		})
		if err == nil {
			acknowledged.Add(1)
		} else if sent && !hadNoEffect(err) {
			inDoubt.Add(1)
		}
		return sum, err
	}
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	c.watching.Go(func() { <-c.stop; stop(); clients.Wait() }) // the scenario may end early
	for client := range 3 {
		rng, owners := c.newRand(), make([]recordOwner, 3)
		for i := range owners {
			owners[i] = recordOwner{name: fmt.Sprint(client, "-", i), possible: []int{0}}
		}
		clients.Go(func() {
			for backoff.Sleep(ctx, time.Until(time.Now().Truncate(4*time.Second).Add(4*time.Second))) { // all at once, to collide
				owners[rng.IntN(len(owners))].step(c, rng)
				_, _ = increment(c.randomPeer(rng))
				_ = c.withRecords(c.randomPeer(rng), func(ctx context.Context, table records.Table) error { return table.Migrate(ctx) })
			}
		})
	}
	return func() {
		stop()
		clients.Wait()
		c.Heal()
		c.Start()
		var sum int
		c.until("the last increment", func() (err error) { sum, err = increment(c.Leader()); return err })
		if extra := int64(sum) - acknowledged.Load(); extra < 0 || extra > inDoubt.Load() || sum < 2 {
			c.fail("INV-ONCE", "a record is %d after %d increments and %d in doubt", sum, acknowledged.Load(), inDoubt.Load())
		}
	}
}

func (c *Cluster) upgradeToRecords() {
	for _, p := range c.members() {
		time.Sleep(5 * time.Second)
		p.Stop()
		p.commandVersion = state.CommandVersion
		c.Start(p)
	}
	c.options.CommandVersion = state.CommandVersion // for peers that join
	c.until("the table of records", func() error {
		if got := c.enabledVersions(); slices.Max(got) < state.RecordsSince {
			return fmt.Errorf("the versions are %v", got)
		}
		return nil
	})
}

// awaitRecordClaims waits until a namespace has count claims that look like records, and returns them.
func (c *Cluster) awaitRecordClaims(namespace string, count int) (found []api.Claim) {
	c.t.Helper()
	c.until("the claims of records", func() error {
		return c.withPinset(c.Leader(), func(pinset *state.Pinset) error {
			found = nil
			for claim, err := range pinset.NewestClaims(context.Background(), api.PinFilter{Namespace: namespace, Meta: map[string]string{records.MetaKind: numbers.Name}}) {
				if found = append(found, claim); err != nil {
					return err
				}
			}
			if len(found) != count {
				return fmt.Errorf("%s has %d, want %d", namespace, len(found), count)
			}
			return nil
		})
	})
	return found
}

// The leader crashes after each number of moved records.
func TestRecordsMigrateUnderFaults(t *testing.T) {
	for moved := range uint64(8) {
		t.Run(fmt.Sprint(moved), func(t *testing.T) {
			if moved != 2 {
				slow.Test(t)
			}
			simulate(t, Options{Peers: 3, CommandVersion: state.RecordsSince - 1, TuneConsensus: smallSnapshots}, func(c *Cluster) {
				end := c.beginRecords()
				time.Sleep(20 * time.Second)
				c.upgradeToRecords()
				leader := c.Leader()
				for pinset, start := leader.proc.Load().daemon.Pinset(), time.Now(); time.Since(start) < time.Minute; time.Sleep(time.Millisecond) {
					if changes, _ := pinset.RecordRevision(numbers.Name); changes >= moved {
						break
					}
				}
				leader.Crash(0)
				time.Sleep(10 * time.Second)
				c.Start(leader)
				c.InjectFaults("isolate the leader", "lossy links", "crash all")
				end()
				c.awaitRecordClaims(api.DefaultNamespace, 0)
			})
		})
	}
}

func TestRecordsOfTenants(t *testing.T) {
	simulate(t, Options{Peers: 3, CommandVersion: state.RecordsSince - 1}, func(c *Cluster) {
		tenant := func(ctx context.Context, namespace string) context.Context {
			return api.WithCaller(ctx, api.Caller{Namespace: namespace, Token: "id", Scopes: api.NewScopes(api.ScopePin)})
		}
		onFollower := func(want api.Code, do func(context.Context, records.Table) error) {
			c.t.Helper()
			if err := c.withRecords(c.others(c.Leader())[0], do); api.CodeOf(err) != want {
				c.t.Errorf("got %v, want %q", err, want)
			}
		}
		set := func(kind records.Kind[int], namespace, name string) func(context.Context, records.Table) error {
			return func(ctx context.Context, table records.Table) error {
				return kind.In(table).Set(tenant(ctx, "a"), namespace, name, 7)
			}
		}
		remove := func(name string) func(context.Context, records.Table) error {
			return func(ctx context.Context, table records.Table) error { return numbers.In(table).Remove(ctx, "a", name) }
		}
		pinLike := func(claim api.Claim, namespace, key string) {
			c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := via.Pin(tenant(ctx, namespace), api.PinRequest{Cid: claim.ID.Cid, Claim: key, Options: api.PinOptions{Metadata: claim.Options.Metadata}})
				return err
			}))
		}
		wantRecords := func(want string) {
			c.t.Helper()
			onFollower("", func(ctx context.Context, table records.Table) error {
				entries, err := numbers.In(table).List(ctx, api.AllNamespaces)
				got := ""
				for _, entry := range entries {
					got += fmt.Sprintf("%s/%s=%d", entry.Namespace, entry.Name, entry.Value)
				}
				if got != want {
					return fmt.Errorf("the records are %q, want %q", got, want)
				}
				return err
			})
		}
		notes := records.Kind[int]{Name: "note"}
		c.createNamespace(api.Namespace{Name: "a", Quota: api.Quota{MaxPins: 2}})
		c.createNamespace(api.Namespace{Name: "b"})
		onFollower(api.CodeUnsupported, set(notes, "a", "new"))
		onFollower("", set(numbers, "a", "removed"))
		pinLike(c.awaitRecordClaims("a", 1)[0], "a", "")
		onFollower("", remove("removed"))
		onFollower("", set(numbers, "a", "kept"))
		kept := c.awaitRecordClaims("a", 2)[0]
		pinLike(kept, "b", "")
		inEitherForm := func() {
			wantRecords("a/kept=7")
			onFollower(api.CodeOverQuota, set(numbers, "a", "another"))
			onFollower(api.CodeForbidden, set(numbers, "b", "foreign"))
		}
		inEitherForm()
		c.upgradeToRecords()
		c.awaitRecordClaims("a", 1) // the look-alikes stay ordinary pins
		c.awaitRecordClaims("b", 1)
		inEitherForm()
		onFollower(api.CodeForbidden, set(notes, records.ClusterWide, "new"))

		// A claim from a peer that saw the version rise late neither replaces the record nor outlives it.
		kept.Options.Metadata["holdfast-record-value"] = "6"
		pinLike(kept, "a", numbers.Name)
		wantRecords("a/kept=7")
		c.awaitRecordClaims("a", 1)
		wantRecords("a/kept=7")
		pinLike(kept, "a", numbers.Name)
		onFollower("", remove("kept"))
		wantRecords("")

		onFollower("", func(ctx context.Context, table records.Table) error {
			err := numbers.In(table).PutSecret(ctx, records.Entry[int]{Namespace: "a", Name: "key"}, state.Secret("\xffkey"))
			if _, secret, _ := numbers.In(table).Secret("a", "key"); err == nil && string(secret) != "\xffkey" {
				return errors.New("the secret did not reach the leader")
			}
			return err
		})
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			for code, options := range map[api.Code]api.PinOptions{"": {}, api.CodeForbidden: {Avoid: []string{"zone=a"}},
				api.CodeNotEnoughPeers: {ReplicationFactorMin: 9, ReplicationFactorMax: 9}} {
				if err := via.CheckPlacement(tenant(ctx, "a"), options); api.CodeOf(err) != code {
					c.t.Errorf("the placement %+v: %v, want %q", options, err, code)
				}
			}
			return errors.Join(via.RemoveNamespace(ctx, "a", true), via.RemoveNamespace(ctx, "b", true))
		}))
		wantRecords("")
	})
}
