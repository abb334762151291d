package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

const (
	// maxNames limits the names on the way to a target, and the keys whose sequence a follow remembers.
	maxNames = 4
	// maxLink limits the length of a path that a name points to, in bytes.
	maxLink = 512
	// lookupTimeout limits each lookup. One in the public DHT can take most of it.
	lookupTimeout = time.Minute
)

// resolution is where a name leads.
type resolution struct {
	path   api.Path
	target api.Cid
	keys   []signedRecord
	alias  api.Path // the /ipns path that the name itself points to, if any
}

// resolve looks up the name of r one step at a time, so that the sequence of every key on the way is checked.
// With an error, out is what it has found until then.
func (d *Deps) resolve(ctx context.Context, r *record) (out resolution, err error) {
	dial, cancel := context.WithTimeout(ctx, lookupTimeout)
	d.Names.DialOrigins(dial, r.options.Origins)
	cancel()
	path := r.name
	for step := 0; strings.HasPrefix(path, "/ipns/"); step++ {
		if step == maxNames {
			return out, api.Errorf(api.CodeInvalid, "%s leads through more than %d names; its owner must point it to an /ipfs path", r.name, maxNames)
		}
		if step == 1 {
			out.alias = api.Path(path)
		}
		first, rest, _ := strings.Cut(strings.TrimPrefix(path, "/ipns/"), "/")
		name, err := api.ParseIPNSName(first)
		if err != nil {
			return out, api.Errorf(api.CodeInvalid, "%s points to an invalid name: %w", r.name, err)
		}
		link, err := d.lookup(ctx, r, name, &out)
		if err != nil {
			return out, err
		}
		if path = strings.TrimSuffix(strings.TrimSuffix(string(link), "/")+"/"+rest, "/"); len(path) > maxLink {
			return out, api.Errorf(api.CodeInvalid, "%s points to a path of more than %d bytes", name, maxLink)
		}
	}
	for _, known := range r.Keys {
		if len(out.keys) < maxNames && !slices.ContainsFunc(out.keys, func(k signedRecord) bool { return k.Name == known.Name }) {
			out.keys = append(out.keys, signedRecord{NameRecord: known.NameRecord, Unused: true})
		}
	}
	if out.path, out.target = api.Path(path), r.Target; out.path != r.Path {
		out.target, err = d.targetOf(ctx, r.name, path)
	}
	return out, err
}

// lookup returns what one name points to. It adds the record of a key to out.
func (d *Deps) lookup(ctx context.Context, r *record, name string, out *resolution) (api.Path, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if api.IsDNSLink(name) {
		return d.lookupDNSLink(ctx, name)
	}
	data, err := d.Names.NameRecord(ctx, name)
	if errors.Is(err, api.ErrNotFound) {
		if len(r.options.Origins) > 0 {
			return "", fmt.Errorf("%w; also check that the node given with --origin is reachable", err)
		}
		return "", fmt.Errorf("%w; if the publisher is not in the public DHT, give its address with --origin", err)
	}
	if err != nil {
		return "", err
	}
	found := signedRecord{Data: data}
	if found.NameRecord, err = ipnsrecord.Verify(name, data); err != nil {
		return "", err
	}
	for _, known := range r.Keys {
		switch {
		case known.Name != name || found.Sequence > known.Sequence:
		case found.Sequence < known.Sequence:
			return "", api.Errorf(api.CodeConflict, "ignored a record of %s with sequence %d, because sequence %d has been seen; "+
				"if its owner has restarted the sequence, remove the follow with --keep-pins and add it again", name, found.Sequence, known.Sequence)
		case !found.Expires.After(known.Expires) && !known.Unused: // IPNS orders records of one sequence by their expiry
			found = known
		case found.Expires.Before(known.Expires):
			found = signedRecord{NameRecord: known.NameRecord, Owned: known.Owned}
		}
	}
	found.Owned = found.Owned || d.Owns(name)
	out.keys = append(out.keys, found)
	return found.Value, nil
}

// targetOf returns the CID at an /ipfs path. It reads blocks only if the path continues after its root.
func (d *Deps) targetOf(ctx context.Context, name, path string) (api.Cid, error) {
	rest, isContent := strings.CutPrefix(path, "/ipfs/")
	root, below, _ := strings.Cut(rest, "/")
	target, err := api.DecodeCid(root)
	if !isContent || err != nil {
		return api.Cid{}, api.Errorf(api.CodeInvalid, "%s points to %.100q, which is not a valid /ipfs path", name, path)
	}
	if below == "" {
		return target, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	target.Cid, err = d.Names.Resolve(ctx, api.Path(path))
	return target, err
}

// putRecords gives the unexpired signed records of a follow to the routing system, and reports whether it accepted all.
// It leaves the records of the cluster's own names to their owners.
func (d *Deps) putRecords(ctx context.Context, r *record) bool {
	if d.checkActive(r.namespace) != nil {
		return false
	}
	accepted := true
	for _, key := range r.Keys {
		if len(key.Data) == 0 || key.Owned || d.Owns(key.Name) || !key.Expires.After(d.Wall()) {
			continue
		}
		put, cancel := context.WithTimeout(ctx, lookupTimeout)
		if err := d.Names.PutNameRecord(put, key.Name, key.Data); err != nil {
			d.Logger.Debug("cannot republish an IPNS record", "name", key.Name, "err", err)
			accepted = false
		}
		cancel()
	}
	return accepted
}
