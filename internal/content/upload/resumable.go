package upload

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// basePath precedes the ID in the path of a resumable upload.
const basePath = "/uploads/"

var errNoUpload = api.Errorf(api.CodeNotFound, "there is no such upload in this namespace: it was cancelled, its peer was removed, "+
	"or it expired a day after its last write; start a new one")

var errStopping = api.Errorf(api.CodeUnavailable, "this peer is stopping; resume the upload when it is back")

// ServeResumable serves a request of the tus protocol as the caller in its context. id is empty for
// the collection. If it returns an error, it has set only headers.
func (s *Service) ServeResumable(w http.ResponseWriter, r *http.Request, id string) error {
	w.Header().Set("Tus-Resumable", tusVersion)
	if _, err := caller.Require(r.Context()); err != nil {
		return err
	}
	if id != "" && s.store.find(id, s.ownerOf(r.Context())) == nil {
		return s.relay(w, r, id)
	}
	// If the writer supports no deadline, another request for the upload waits.
	return s.serveLocal(w, r, id, func() { _ = http.NewResponseController(w).SetReadDeadline(time.Now()) })
}

// serveLocal is ServeResumable for the uploads on this peer. interrupt ends a read of r's body.
func (s *Service) serveLocal(w http.ResponseWriter, r *http.Request, id string, interrupt func()) error {
	ctx := r.Context()
	x := &exchange{service: s, request: r, interrupt: interrupt}
	if id != "" {
		var err error
		if x.entry, err = s.acquire(ctx, id); err != nil {
			return err
		}
	}
	response, err := x.serve(id)
	if x.entry == nil {
		if err == nil {
			response.send(w)
		}
		return err
	}
	defer x.entry.unlock()
	if err == nil && response.ok() && x.complete {
		err = s.addUpload(ctx, x.entry)
	}
	switch {
	case err == nil && response.ok():
		describe(response.header, r, x.entry)
	case id == "":
		s.store.remove(x.entry) // a failed POST: the client never learns the new upload's URL
	}
	if err == nil {
		response.send(w)
	}
	return err
}

// describe sets the response headers that tusd cannot: the upload's location and expiry and, once
// it is added, its CID, size, copies and warning.
func describe(h http.Header, r *http.Request, e *entry) {
	if r.Method == http.MethodDelete {
		return
	}
	if r.Method == http.MethodPost {
		location := forwarded.Prefix(r) + basePath + e.id
		if r.URL.Query().Has(route.NamespaceParam) {
			location += "?" + url.Values{route.NamespaceParam: {e.record.Namespace}}.Encode()
		}
		h.Set("Location", location)
	}
	h.Set("Upload-Expires", e.record.Expires.UTC().Format(http.TimeFormat))
	if root := e.record.Root; root != nil {
		h.Set(api.HeaderUploadCid, root.Cid.String())
		h.Set(api.HeaderUploadSize, strconv.FormatUint(root.Size, 10))
		h.Set(api.HeaderUploadCopies, strconv.Itoa(root.Copies))
		route.Warn(h, root.Warning)
	}
}

// ownerOf identifies the caller's namespace.
func (s *Service) ownerOf(ctx context.Context) owner { return s.ownerNamed(caller.Of(ctx).In()) }

func (s *Service) ownerNamed(name string) owner {
	if name == api.DefaultNamespace {
		return owner{Namespace: name}
	}
	namespace, _ := s.deps.Pinset.Namespace(name)
	return owner{Namespace: name, Created: namespace.Created.UnixNano()}
}

// acquire returns an upload of the caller's namespace, locked. It waits for a running add.
func (s *Service) acquire(ctx context.Context, id string) (*entry, error) {
	o := s.ownerOf(ctx)
	e := s.store.find(id, o)
	if e == nil {
		return nil, errNoUpload
	}
	if err := e.lock(ctx); err != nil {
		return nil, err
	}
	if s.store.find(id, o) == nil || !s.deps.Wall().Before(e.record.Expires) {
		e.unlock()
		return nil, errNoUpload
	}
	return e, nil
}

// create stores a new upload of size bytes and returns it locked. query has the options of its add.
func (s *Service) create(ctx context.Context, size int64, query url.Values, metadata map[string]string) (*entry, error) {
	ops.RequireCidProfile(query) // this peer may be rolled back before the upload ends
	r := record{owner: s.ownerOf(ctx), Size: size, Query: query.Encode(), Metadata: metadata}
	if err := s.checkOptions(ctx, r.Query, uint64(size)); err != nil {
		return nil, err
	}
	e := newEntry(newID(s.deps.Self), r)
	e.tryLock()
	earlier, err := s.reserve(e)
	if err != nil {
		return nil, err
	}
	// Ask the others only now, so that of two uploads created at once on two peers, one sees the other.
	if namespace, _ := s.deps.Pinset.Namespace(r.Namespace); namespace.Quota.MaxBytes > 0 {
		others, _ := s.askOthers(ctx, api.UploadQuery{Namespace: r.Namespace})
		for _, other := range others {
			earlier += other.Size
		}
	}
	if err := s.checkReservation(r, earlier); err != nil {
		s.store.remove(e)
		e.unlock()
		return nil, err
	}
	return e, nil
}

// reserve stores a new upload, and returns the bytes that its namespace had reserved on this peer before.
func (s *Service) reserve(e *entry) (earlier uint64, err error) {
	s.creating.Lock()
	defer s.creating.Unlock()
	earlier = s.store.reservedBy(e.record.owner)
	if err := s.checkReservation(e.record, earlier); err != nil {
		return 0, err
	}
	return earlier, s.store.create(e)
}

// checkReservation fails if an upload and the bytes that others reserve exceed the remaining quota.
func (s *Service) checkReservation(r record, reserved uint64) error {
	namespace, _ := s.deps.Pinset.Namespace(r.Namespace)
	if left, limited := namespace.BytesLeft(); limited && reserved+uint64(r.Size) > left {
		return api.Errorf(api.CodeOverQuota, "the upload needs %d bytes, but namespace %s has %d left, of which unfinished resumable "+
			"uploads reserve %d; finish or cancel those ('cluster-ctl upload ls'), or have max-bytes raised", r.Size, r.Namespace, left, reserved)
	}
	return nil
}

// reservedKey marks the context of an add whose space was reserved.
type reservedKey struct{}

// Reserved returns the bytes of the caller's quota that unfinished uploads on this peer set aside.
// For the add of such an upload it returns 0: otherwise uploads that fill the quota together would
// all fail, since a DAG is slightly larger than its file.
func (s *Service) Reserved(ctx context.Context) uint64 {
	if ctx.Value(reservedKey{}) != nil {
		return 0
	}
	return s.store.reservedBy(s.ownerOf(ctx))
}

// addUpload adds a complete upload and records its root. It continues if the client disconnects,
// because the add of a large file can outlast the timeout of a proxy.
func (s *Service) addUpload(ctx context.Context, e *entry) error {
	if !s.beginAdd() {
		return errStopping
	}
	defer s.adding.Done()
	ctx, cancel := context.WithCancelCause(context.WithValue(context.WithoutCancel(ctx), reservedKey{}, true))
	defer cancel(nil)
	go func() {
		select {
		case <-s.stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	}()
	params, err := s.deps.Parse(e.record.Query)
	if err != nil {
		return err
	}
	file, err := s.deps.FS.Open(s.store.path(e.id + dataSuffix))
	if err != nil {
		return diskError(err)
	}
	defer file.Close()
	query, _ := url.ParseQuery(e.record.Query) // Parse has accepted it
	params.ExpectedSize = uint64(e.record.Size)
	root, err := s.add(ctx, oneFile(baseName(query.Get("filename")), &content{file: file, size: e.record.Size}), params)
	if err != nil {
		return err
	}
	return s.store.finish(e, root)
}
