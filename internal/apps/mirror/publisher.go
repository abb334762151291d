package mirror

import (
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const recordName = managed.PublicationName

// Kind declares the records of publications. An import never lowers a sequence or changes a name.
var Kind = records.Kind[api.Publication]{Name: managed.PublicationKind, Limit: 1, Check: checkImported, Restore: func(current, saved api.Publication) api.Publication {
	if saved.Sequence > current.Sequence {
		saved.Name, saved.RandomKey = current.Name, current.RandomKey
		return saved
	}
	return current
}}

// checkImported refuses a publication that load would not find, or that store would write to another namespace.
func checkImported(saved records.Entry[api.Publication]) error {
	switch {
	case saved.Name != recordName:
		return fmt.Errorf("its name must be %q", recordName)
	case saved.Namespace == records.ClusterWide:
		return errors.New("it needs a namespace")
	case saved.Value.Namespace != saved.Namespace:
		return fmt.Errorf("its value has the namespace %.64q", saved.Value.Namespace)
	}
	return nil
}

// Names distributes signed IPNS records.
type Names interface {
	NameRecord(ctx context.Context, name string) ([]byte, error)
	PutNameRecord(ctx context.Context, name string, data []byte) error
}

// Publisher implements restapi.Publications for the caller in each context, and runs the leader's loop
// that keeps the publications current.
type Publisher struct {
	Deps
	owned   OwnedNames
	names   Names
	secret  func() []byte
	records records.Store[api.Publication]
}

// NewPublisher returns a Publisher that keeps its IPNS keys in owned. While the cluster's version is too old
// for that, it derives them from the cluster's first secret and sends the records to names. If names is nil, nothing can be published.
func NewPublisher(deps Deps, owned OwnedNames, names Names, secret func() []byte) *Publisher {
	return &Publisher{Deps: deps, owned: owned, names: names, secret: secret, records: Kind.In(deps.Records)}
}

// key returns the derived IPNS key and name of a namespace. A later namespace with the same name gets another.
func (p *Publisher) key(name string) (key crypto.PrivKey, ipnsName string, err error) {
	namespace, exists := p.Pinset.Namespace(name)
	if !exists {
		return nil, "", api.Errorf(api.CodeNotFound, "there is no namespace %q; 'cluster-ctl namespace ls' lists them", name)
	}
	info := "holdfast pinset " + name
	if name != api.DefaultNamespace {
		info += fmt.Sprint(" ", namespace.Created.UnixMicro())
	}
	seed, err := hkdf.Key(sha256.New, p.secret(), nil, info, 32)
	if err != nil {
		return nil, "", err
	}
	if key, _, err = crypto.GenerateEd25519Key(bytes.NewReader(seed)); err != nil {
		return nil, "", err
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, "", err
	}
	ipnsName, err = api.ParseIPNSName(id.String())
	return key, ipnsName, err
}

// load returns a namespace's publication and the revision of its record, which is 0 if there is none.
func (p *Publisher) load(namespace string) (publication api.Publication, revision uint64, err error) {
	record, err := p.records.Get(namespace, recordName)
	if errors.Is(err, api.ErrNotFound) {
		err = nil
	}
	return record.Value, record.Revision, err
}

// store creates a publication, which is audited, or updates it if revision is set.
func (p *Publisher) store(ctx context.Context, publication api.Publication, revision uint64) error {
	store := p.records
	if revision != 0 {
		store = store.Audited("")
	}
	return store.Put(ctx, records.Entry[api.Publication]{Namespace: publication.Namespace, Name: recordName, Value: publication, Revision: revision})
}

// IsIndex reports whether id is the claim of a publication on one of its indexes.
func IsIndex(id api.ClaimID) bool { return id.Key == managed.PublishedIndexKey }

func (p *Publisher) indexes(namespace string) claimSet {
	return claimSet{p.Deps, namespace, managed.PublishedIndexKey, metaIndex}
}

// Publish starts to publish the pinset of the caller's namespace. If it is published already, Publish
// changes nothing.
func (p *Publisher) Publish(ctx context.Context) (api.Publication, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Publication{}, err
	}
	if p.names == nil {
		return api.Publication{}, api.Errorf(api.CodeUnsupported, "this peer's IPFS node cannot publish IPNS records")
	}
	if err := p.Cluster.Barrier(ctx); err != nil {
		return api.Publication{}, err
	}
	namespace := caller.Of(ctx).In()
	_, derived, err := p.key(namespace)
	if err != nil {
		return api.Publication{}, err
	}
	publication, revision, err := p.load(namespace)
	if err != nil || revision != 0 {
		return publication, err
	}
	name, err := p.chooseName(ctx, derived)
	if err != nil {
		return api.Publication{}, err
	}
	publication = api.Publication{Namespace: namespace, Name: name, RandomKey: name != derived, Created: p.Wall().UTC().Truncate(time.Second)}
	if err = p.store(ctx, publication, 0); errors.Is(err, api.ErrConflict) { // another request was first
		return p.Publish(ctx)
	}
	return publication, err
}

// Unpublish ends the publication of the caller's namespace. The leader then unpins its indexes. Its
// name stays for the next publication.
func (p *Publisher) Unpublish(ctx context.Context) error {
	if _, err := caller.Require(ctx); err != nil {
		return err
	}
	namespace := caller.Of(ctx).In()
	if publication, names, err := p.current(ctx); err == nil { // an unreadable record can be removed too
		if err := p.removeNames(ctx, names, publication.Name); err != nil {
			return err
		}
	}
	err := p.records.Remove(ctx, namespace, recordName)
	if errors.Is(err, api.ErrNotFound) {
		return errNotPublished(namespace)
	}
	return err
}

func errNotPublished(namespace string) error {
	return api.Errorf(api.CodeNotFound, "the pinset of the namespace %q is not published; 'cluster-ctl pinset ls' lists those that are", namespace)
}

// Publications yields the publication of the caller's namespace or, for an administrator who names
// api.AllNamespaces, those of all.
func (p *Publisher) Publications(ctx context.Context) iter.Seq2[api.Publication, error] {
	return func(yield func(api.Publication, error) bool) {
		by, err := caller.Require(ctx)
		if err != nil {
			yield(api.Publication{}, err)
			return
		}
		for _, namespace := range p.Pinset.Namespaces() {
			if namespace.Name != by.In() && (by.In() != api.AllNamespaces || !by.May(api.ScopeAdmin)) {
				continue
			}
			publication, revision, err := p.load(namespace.Name)
			if (err != nil || revision != 0) && (!yield(publication, err) || err != nil) {
				return
			}
		}
	}
}
