package model

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// isReadable reports whether a read of the claim must succeed.
func (m *promises) isReadable(id claimID) bool {
	c := m.claims[id]
	return c.stored() && c.source != outside && !m.isDenied(m.pool[id.item].kept(c.direct))
}

// verify returns a function that compares a CAR, or the root block of a direct claim, with the item.
func (r *run) verify(id claimID) func([]byte, error) error {
	return func(data []byte, failed error) (err error) {
		if item := r.pool[id.item]; !r.claims[id].direct {
			if _, err = item.readCAR(bytes.NewReader(data)); failed != nil && api.CodeOf(failed) != api.CodeInternal {
				err = nil // the body is a message
			}
		} else if failed == nil && !bytes.Equal(data, item.root.RawData()) {
			err = errWrongBytes
		}
		if errors.Is(err, errWrongBytes) {
			r.fail(WrongBytes, id, "%s has %v", id, err)
		}
		return errors.Join(failed, err)
	}
}

func readAll(from io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer from.Close()
	return io.ReadAll(from)
}

// readGateway reads a claim from a gateway.
func (r *run) readGateway(ctx context.Context, id claimID, e Endpoint) error {
	format := "?format=car"
	if r.claims[id].direct {
		format = "?format=raw"
	}
	return r.verify(id)(Gateway(ctx, e, string(r.path(id.item))+format))
}

// read reads a claim as its owner would, and as an IPFS client would.
func (r *run) read(id claimID) {
	c, item := r.claims[id], r.pool[id.item]
	if c.direct || id.trashed || id.is(byFiles) {
		r.awaitRead(id, "a gateway", func(ctx context.Context) error { return r.readGateway(ctx, id, r.endpoint()) })
		return
	}
	reader := Step{Namespace: id.namespace}
	if id.namespace != api.DefaultNamespace {
		reader.By = uploader
	}
	r.awaitRead(id, "the REST API", func(ctx context.Context) error {
		if item.file == nil {
			return r.verify(id)(readAll(r.rest(reader).ReadArchive(ctx, item.cid().String(), api.ArchiveCAR)))
		}
		data, err := readAll(r.rest(reader).ReadFile(ctx, item.cid().String(), 0, 0))
		if !bytes.HasPrefix(item.file, data) || err == nil && len(data) < len(item.file) {
			r.fail(WrongBytes, id, "%s has other bytes", id)
		}
		return err
	})
	r.awaitRead(id, "an IPFS client", func(ctx context.Context) error {
		return r.verify(id)(r.driver.Fetch(ctx, oneOf(r.rng, r.live...), item.cid().Cid))
	})
}

// awaitRead repeats a read for as long as it is promised. The first failure ends the faults.
func (r *run) awaitRead(id claimID, through string, read func(context.Context) error) {
	r.await(func() *Failure {
		if !r.isReadable(id) {
			return nil
		}
		if err := attempt(read); err != nil {
			r.heal()
			return r.failure(Unreadable, id, "%s cannot be read through %s: %v", id, through, err)
		}
		return nil
	})
}

// readRotten asks each peer for the blocks that have rotted on it. It may fail, but not with their bytes.
func (r *run) readRotten() {
	for _, p := range r.live {
		for _, c := range r.rotten[p] {
			_ = attempt(func(ctx context.Context) error {
				data, err := Gateway(ctx, r.driver.Endpoint(p), "/ipfs/"+c.String()+"?format=raw")
				if sum, _ := c.Prefix().Sum(data); err == nil && sum != c {
					r.fail(WrongBytes, claimID{}, "peer%d serves the corrupt block %s", p.Number, c)
				}
				return err
			})
		}
	}
	clear(r.rotten)
}

// checkDenied checks that no peer serves a denied block, by itself or inside other content.
func (r *run) checkDenied() {
	if len(r.denied) == 0 {
		return
	}
	r.awaitLeader() // every peer then has the rules
	for _, name := range r.Items {
		item := r.pool[name]
		if !r.isDenied(item.blocks) || !r.covers(name) {
			continue
		}
		_ = attempt(func(ctx context.Context) error {
			data, _ := Gateway(ctx, r.endpoint(), string(r.path(name))+"?format=car")
			download, _ := readAll(r.admin("").ReadArchive(ctx, item.cid().String(), api.ArchiveCAR))
			for _, car := range [][]byte{data, download} {
				if read, _ := item.readCAR(bytes.NewReader(car)); r.isDenied(read) {
					r.fail(WrongBytes, claimID{item: name}, "a read of %s has a denied block", name)
				}
			}
			return nil
		})
		r.result.Reached[checkPrefix+"denied read"]++
	}
}

// probe checks what the cluster says that a claim survives: it cuts off that many peers, or a zone, and reads.
func (r *run) probe() {
	ids := r.ids(func(id claimID, c claim) bool { return r.hasStatus(id, c) && r.isReadable(id) })
	if len(ids) == 0 || r.rng.IntN(2) == 0 {
		return
	}
	id := oneOf(r.rng, ids...)
	rep := r.report(id)
	victims, check := someOf(r.rng, r.live, min(max(rep.survives, 0), len(r.live)-1)), "survives N"
	if c := r.claims[id]; r.Zones > 0 && c.zoned && c.spare > 0 && !r.warnsOfZones() {
		victims, check = r.zone(oneOf(r.rng, r.live...).Number), "survives a zone"
	}
	left := r.liveExcept(victims...)
	if len(victims) == 0 || len(left) == 0 {
		return
	}
	if r.expire(r.now()); !r.isReadable(id) {
		return
	}
	r.notef("  %s %s: without %v", id, check, victims)
	r.catchUp() // the others may have no leader from now on
	r.faulty = true
	for _, p := range victims {
		r.machines().Isolate(p)
	}
	if err := r.readThrough(oneOf(r.rng, left...), id); err != nil {
		r.fail(Overstated, id, "%s %s, and cannot be read without the peers %v: %v; the status was: %s", id, check, victims, err, rep.text)
	}
	r.heal()
	r.disturb()
	r.result.Reached[checkPrefix+check]++
}

// readThrough reads a claim, if that is promised, and ends no fault. Every attempt uses one gateway, so that no
// other hides its failure.
func (r *run) readThrough(p Peer, id claimID) (err error) {
	for began := time.Now(); ; time.Sleep(2 * time.Second) {
		if r.expire(r.now()); !r.isReadable(id) {
			return nil
		}
		if time.Since(began) > 2*requestTimeout {
			return err
		}
		if err = attempt(func(ctx context.Context) error { return r.readGateway(ctx, id, r.driver.Endpoint(p)) }); err == nil {
			return nil
		}
	}
}

// warnsOfZones reports whether the health check says that content may not survive the loss of a zone.
func (r *run) warnsOfZones() bool {
	if r.exists(func(_ claimID, c claim) bool { return c.forms.width() > 0 }) {
		time.Sleep(35 * time.Second) // two rounds of the leader's check
	}
	verdict := ask(r, func(ctx context.Context) (api.Verdict, error) { return r.admin("").CheckHealth(ctx) })
	return slices.ContainsFunc(slices.Concat(verdict.Problems, verdict.TenantProblems), func(p api.HealthProblem) bool {
		return p.Name == api.AlertPlacement
	})
}
