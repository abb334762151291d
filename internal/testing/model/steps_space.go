package model

import (
	"context"
	"io"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// spaceKinds has the step that fills the disks. With Force uploads stay open, with Name "dead peer" a peer is destroyed,
// and Count is the number of pins of CIDs that no node has. With Protect most files stay, unless repair needs their space.
func spaceKinds() []kind {
	return []kind{{name: "fill disks", feature: space, weight: 10, perform: (*run).fillDisks,
		draw: func(g generator, s *Step) {
			clusterWide(g, s)
			s.Force, s.Name, s.Count = g.chance(50), oneOf(g.rng, "", "dead peer"), oneOf(g.rng, 0, 0, 1, 5)
			s.Protect = g.chance(40)
		},
		possible: func(r *run, s Step) bool { return r.hasStorage() && r.taken(s.Kind) == 0 && r.allStored() }}}
}

// The files that fill each peer. Together they are larger than the pool in any form.
const ballastFiles, ballastChunks = 14, 4

// fillDisks fills every peer and unpins some files. With no help from the operator, adds must then be accepted again
// and every pin must regain its copies.
func (r *run) fillDisks(s Step) {
	if r.settle(); !r.allStored() || r.hasLostTree() {
		return
	}
	clear(r.unpinned)
	victim, live := r.peer(s.Peer)
	dies := s.Name == "dead peer" && live && len(r.live) > minPeers && r.survives(1, false)
	kept := []canary{r.storeCanary(ballastChunks)}
	if dies {
		kept = append(kept, r.storeCanary(ballastChunks, victim, r.liveExcept(victim)[0]))
	}
	uploading, cancel := context.WithCancel(context.Background())
	defer cancel()
	var uploads []func()
	for _, p := range r.live {
		if s.Force && (!dies || p != victim) {
			uploads = append(uploads, r.openUpload(uploading, p))
		}
	}
	garbage := r.addBallast()
	if s.Protect && !dies { // a small share of each pack
		garbage = []canary{garbage[3], garbage[10]}
	}
	if dies {
		r.destroyMinority([]Peer{victim})
		r.heal()
	}
	r.pinAbsent(s.Count)
	lift := r.exhaustSpace(dies)
	r.unpinCanaries(garbage)
	r.notef("  %d of %d files are unpinned", len(garbage), ballastFiles)
	r.await(r.checkRoom)
	kept = append(kept, r.storeCanary(2))
	r.notef("  an add is accepted")
	for _, c := range kept {
		r.awaitCopies(canaryNamespace, c.root)
		r.readCanary(c)
	}
	r.settle()
	lift()
	for _, finish := range uploads {
		finish()
	}
	r.removeCanaries()
	r.disturb()
	time.Sleep(reportTime)
	r.result.Reached[stepPrefix+s.Kind]++
}

// checkRoom checks that every live peer reports free space.
func (r *run) checkRoom() *Failure {
	members := r.members()
	for _, p := range r.live {
		if !slices.ContainsFunc(members, func(m api.ID) bool { return m.ID == p.ID && m.FreeBytes != nil && *m.FreeBytes > 0 }) {
			return r.failure(Unavailable, claimID{}, "peer%d has garbage, and stays full", p.Number)
		}
	}
	return nil
}

// addBallast stores the same files on all live peers. A peer that was full a moment ago gets them only by repair. If
// the disks shrank before that has ended, the peer would lack garbage, or exceed its limit by more than it can free.
func (r *run) addBallast() (ballast []canary) {
	for range ballastFiles {
		ballast = append(ballast, r.storeCanary(ballastChunks, r.live...))
	}
	for _, c := range ballast {
		r.awaitCopiesOf(canaryNamespace, c.root, len(r.live))
	}
	return ballast
}

func (r *run) pinAbsent(count int) {
	for range count {
		root := api.NewCid(blocks.NewBlock(r.randomFile(1)).Cid())
		r.insist(func(ctx context.Context) error {
			return ignore(r.admin(canaryNamespace).Pin(ctx, root, api.PinOptions{}))
		})
	}
}

// reportTime is how long the leader may take to learn a peer's free space.
const reportTime = 15 * time.Second

// exhaustSpace leaves no peer any room. With repairs, it first leaves them too little to end.
func (r *run) exhaustSpace(repairs bool) (lift func()) {
	var lifts []func()
	limit := func(room int, lasting time.Duration) {
		for _, p := range r.live {
			lifts = append(lifts, r.storage().LimitSpace(p, room))
		}
		time.Sleep(lasting)
	}
	if repairs {
		limit(3*r.ChunkBytes, Grace+reportTime)
	}
	limit(0, reportTime)
	_, err := r.addCanaryFile(oneOf(r.rng, r.live...), api.PinOptions{}, r.randomFile(2))
	if r.notef("  on full disks: %v", err); slices.Contains([]api.Code{api.CodeNoSpace, api.CodeNotEnoughPeers}, api.CodeOf(err)) {
		r.result.Reached[checkPrefix+"full disks"]++ // a GC may already have freed older garbage
	}
	return func() {
		for _, lift := range lifts {
			lift()
		}
	}
}

// openUpload begins an add to one peer that sends half of its file, and then a byte at a time. finish sends the rest.
// The add may fail for lack of space, but no GC may have taken the blocks of one that is acknowledged.
func (r *run) openUpload(ctx context.Context, p Peer) (finish func()) {
	c, params := canary{file: r.randomFile(6)}, r.canaryParams(copiesOn(p))
	body, contentType := form(c.file)
	hurry, done := make(chan struct{}), make(chan error, 1)
	to := r.restAt(r.driver.Endpoint(p), Step{Namespace: canaryNamespace})
	slow := io.MultiReader(io.LimitReader(body, int64(len(c.file)/2)), trickle{body, hurry, ctx.Done()})
	go func() {
		done <- to.Add(ctx, slow, contentType, params, func(out api.AddedOutput) error { c.root = out.Cid; return nil })
	}()
	time.Sleep(time.Second)
	return func() {
		close(hurry)
		select {
		case err := <-done:
			if r.notef("  the open upload to peer%d ends: %v", p.Number, err); err == nil {
				r.readCanary(c)
				r.result.Reached[checkPrefix+"open upload"]++
			}
		case <-time.After(requestTimeout):
			r.fail(Unavailable, claimID{}, "the upload to peer%d does not end", p.Number)
		}
	}
}

// trickle reads a byte at a time, just often enough to keep a request open, until hurry or cancelled is closed.
type trickle struct {
	from             io.Reader
	hurry, cancelled <-chan struct{}
}

func (t trickle) Read(p []byte) (int, error) {
	select {
	case <-time.After(20 * time.Second):
		return t.from.Read(p[:min(len(p), 1)])
	case <-t.hurry:
		return t.from.Read(p)
	case <-t.cancelled:
		return 0, context.Canceled
	}
}
