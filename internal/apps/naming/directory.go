package naming

import (
	"bytes"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

// Directory finds names by their IPNS name in this peer's replica. It needs no leader and checks no rights.
type Directory struct {
	pinset records.Pinset
	store  records.Store[record] // read only

	mu         sync.Mutex
	revision   uint64              // of the kind, when namespaces was built
	namespaces map[string][]string // by IPNS name; removed names make it more than one
	signed     map[string]signedRecord
}

// content is what a signature covers.
type content struct {
	path     api.Path
	sequence uint64
	ttl      time.Duration
	expires  int64
}

func (r *record) content() content {
	return content{r.Path, r.Sequence, r.signedTTL(), r.Expires.UnixNano()}
}

type signedRecord struct {
	content content
	data    []byte
}

// NewDirectory returns the Directory of a pinset.
func NewDirectory(pinset records.Pinset) *Directory {
	return &Directory{pinset: pinset, store: kind.In(records.NewTable(nil, pinset)), signed: map[string]signedRecord{}}
}

// namespacesOf returns the namespaces with a record of a name. Unless fresh is set, they may be out of date.
func (d *Directory) namespacesOf(name string, fresh bool) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !fresh {
		return d.namespaces[name], nil
	}
	revision, err := d.pinset.RecordRevision(kind.Name)
	if err != nil || revision == d.revision {
		return d.namespaces[name], err
	}
	namespaces := map[string][]string{}
	for stored, err := range d.pinset.Records(kind.Name, api.AllNamespaces) {
		if err != nil {
			return nil, err
		}
		if stored.HasSecret { // a pinset import cannot claim a name
			namespaces[stored.Name] = append(namespaces[stored.Name], stored.Namespace)
		}
	}
	d.revision, d.namespaces = revision, namespaces
	maps.DeleteFunc(d.signed, func(name string, _ signedRecord) bool { return namespaces[name] == nil })
	return namespaces[name], nil
}

// entries returns the records of a name in all namespaces.
func (d *Directory) entries(name string, fresh bool) (found []entry, _ error) {
	namespaces, err := d.namespacesOf(name, fresh)
	for _, namespace := range namespaces {
		switch e, err := d.store.Get(namespace, name); {
		case err == nil:
			found = append(found, e)
		case !errors.Is(err, api.ErrNotFound):
			return nil, err
		}
	}
	return found, err
}

// published returns the one record of a name that has a target.
func (d *Directory) published(text string) (entry, error) {
	name, err := api.ParseIPNSName(text)
	if err != nil || api.IsDNSLink(name) {
		return entry{}, api.ErrNotFound
	}
	for _, fresh := range []bool{false, true} {
		entries, err := d.entries(name, fresh)
		if err != nil {
			return entry{}, err
		}
		for _, e := range entries {
			if e.Value.Path != "" {
				return e, nil
			}
		}
	}
	return entry{}, api.ErrNotFound
}

// Lookup returns a name that the cluster owns and has published. Errors: not_found.
func (d *Directory) Lookup(name string) (api.OwnedName, error) {
	e, err := d.published(name)
	return view(e), err
}

// Has reports whether a namespace has the key of a canonical name, or has removed it while a record is still valid.
func (d *Directory) Has(name string) bool {
	namespaces, _ := d.namespacesOf(name, true) // after an error, they are those of the last read
	return len(namespaces) > 0
}

// LastComplete returns api.OwnedName.Complete and the name's TTL. Errors: not_found, also if no target is complete yet.
func (d *Directory) LastComplete(name string) (api.Path, time.Duration, error) {
	e, err := d.published(name)
	if err == nil && e.Value.Complete == "" {
		err = api.ErrNotFound
	}
	return e.Value.Complete, e.Value.signedTTL(), err
}

// SignedRecord returns the current IPNS record of a name. It has expired if no leader has renewed it. This is the
// only code that signs one, and it reads only committed state (INV-NAME). Errors: not_found.
func (d *Directory) SignedRecord(name string) ([]byte, error) {
	e, err := d.published(name)
	if err != nil {
		return nil, err
	}
	r := e.Value
	d.mu.Lock()
	cached := d.signed[e.Name]
	d.mu.Unlock()
	if cached.content == r.content() {
		return bytes.Clone(cached.data), nil
	}
	key, err := d.key(e)
	if err != nil {
		return nil, err
	}
	data, err := ipnsrecord.Sign(key, r.Path, r.Sequence, r.Expires, r.signedTTL())
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.signed[e.Name] = signedRecord{r.content(), bytes.Clone(data)}
	return data, nil
}

func (d *Directory) key(of entry) (crypto.PrivKey, error) {
	e, secret, err := d.store.Secret(of.Namespace, of.Name)
	switch {
	case err != nil:
		return nil, err
	case e.Value.Removed:
		return nil, errNoName(of.Name)
	}
	key, err := crypto.UnmarshalPrivateKey(secret)
	if err != nil {
		return nil, api.Errorf(api.CodeInternal, "the stored key of %s is invalid; remove the name and import it again", of.Name)
	}
	return key, nil
}
