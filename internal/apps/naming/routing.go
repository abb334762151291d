package naming

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipns"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

const (
	briefPut      = 2 * time.Second // the members get a record first, within a second
	putTimeout    = time.Minute
	lookupTimeout = 10 * time.Second
	// takeover is how long after a publication it overrides records that were signed elsewhere. Later ones are
	// probably deliberate, and overriding them would take the name back to an older target.
	takeover = 10 * time.Minute
)

func (l *Leader) put(ctx context.Context, name string, timeout time.Duration) error {
	data, err := l.Directory.SignedRecord(name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := l.Routing.PutNameRecord(ctx, name, data); err != nil {
		return fmt.Errorf("cannot distribute the record: %w", err)
	}
	return nil
}

// putBriefly lets a client resolve what it has just published. The renewer repeats the put and reports failures.
func (l *Leader) putBriefly(ctx context.Context, name string) { _ = l.put(ctx, name, briefPut) }

// search returns the newest valid record of a name in the routing system, or the zero value. It omits a path that
// an owned name cannot have.
func (l *Leader) search(ctx context.Context, name string, timeout time.Duration) content {
	if l.Routing == nil {
		return content{}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	data, _ := l.Routing.NameRecord(ctx, name) // an absent record fails verification
	verified, err := ipnsrecord.Verify(name, data)
	if err != nil {
		return content{}
	}
	now := l.now()
	found := content{sequence: verified.Sequence, expires: now.Add(min(verified.Expires.Sub(now), api.MaxNameLifetime)).UnixNano()}
	found.path, _ = api.ParseNamePath(string(verified.Value))
	if parsed, err := ipns.UnmarshalRecord(data); err == nil {
		ttl, _ := parsed.TTL()
		found.ttl = min(max(ttl.Truncate(time.Second), time.Second), api.MaxNameLifetime)
	}
	return found
}

// distribute puts a name's record, and checks that no other supersedes it.
func (l *Leader) distribute(ctx context.Context, e entry) error {
	return l.namespacePuts.do(ctx, e.Namespace, func() error {
		return l.puts.do(ctx, "", func() error {
			limit := e.Value.Lifetime / 4 // until the next renewal
			err := l.put(ctx, e.Name, min(putTimeout, limit))
			found := l.search(ctx, e.Name, min(lookupTimeout, limit))
			if found.sequence == e.Value.Sequence && found.path == e.Value.Path && found.expires > e.Value.Expires.UnixNano() {
				return nil // a node that still has the key has extended the record
			}
			return cmp.Or(l.overtake(ctx, e, found), err)
		})
	})
}

// overtake continues after a record that supersedes the name's, or reports it.
func (l *Leader) overtake(ctx context.Context, e entry, found content) error {
	superseded := func(r *record) bool {
		return r.Path != "" && (found.sequence > r.Sequence || found.sequence == r.Sequence && found.path != r.Path)
	}
	if !superseded(&e.Value) {
		return nil
	}
	_, err := l.update(ctx, e, "", func(r *record) error {
		switch {
		case !superseded(r):
			return errUnchanged
		case found.path != r.Path && (r.Standby || walltime.Elapsed(r.Updated, l.now(), takeover)):
			return fmt.Errorf("another node with this key has published %s with the sequence %d; publish again to replace that, or remove the name",
				found.path, found.sequence)
		case r.Standby:
			return errUnchanged
		}
		r.Sequence = found.sequence
		return r.advance(0, l.now())
	})
	return err
}
