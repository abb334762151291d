package upload

import (
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"mime/multipart"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Cluster stores and removes API tokens through the Raft log, as the caller in the context.
type Cluster interface {
	PutAPIToken(ctx context.Context, token api.StoredToken) error
	// RemoveAPIToken succeeds for only one of several concurrent callers, and fails with
	// api.CodeNotFound for the others. That makes an upload URL single-use.
	RemoveAPIToken(ctx context.Context, id string) error
	ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error)
}

// Pinset is this peer's replica of the tokens and namespaces.
type Pinset interface {
	APIToken(id string) (api.StoredToken, bool, error)
	Namespace(name string) (api.Namespace, bool)
}

// Adder adds content as the caller in the context.
type Adder interface {
	Add(ctx context.Context, body *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error
	// Check returns the error with which an add of size bytes would be refused for its parameters or
	// its quota.
	Check(ctx context.Context, params api.AddParams, size uint64) error
}

// Remote reaches the uploads on other peers.
type Remote interface {
	RelayUpload(ctx context.Context, to peer.ID, request api.UploadRequest, body io.Reader) (api.UploadResponse, error)
	Uploads(ctx context.Context, to peer.ID, q api.UploadQuery) ([]api.Upload, error)
}

// Deps holds the dependencies of a Service.
type Deps struct {
	FS      vfs.FS
	Dir     string // holds the resumable uploads; created for the first one
	Cluster Cluster
	Pinset  Pinset
	Adder   Adder
	Self    peer.ID
	Members func() []peer.ID
	View    func(peer.ID) (api.PeerView, bool) // whether a member is down, and for how long
	Remote  Remote
	// Unresponsive reports whether a member has stopped answering this peer's pings. It may be nil.
	Unresponsive func(peer.ID) bool
	// Parse parses the parameters of an add from a query string, and ignores unknown ones.
	Parse func(query string) (api.AddParams, error)
	// DiskSpace returns the free and total bytes of the disk of Dir. If nil, the system is asked.
	DiskSpace func() (free, total uint64, err error)
	Logger    *slog.Logger // may be nil
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
	// CheckClock returns an error while Wall may be wrong; no upload is removed then. It may be nil.
	CheckClock func() error
	// CredentialTime returns the time against which upload URLs expire. If it is nil, Wall is used.
	CredentialTime func() time.Time
	// AdmitsCreator reports whether the user who created an upload URL still has access. It may be nil.
	AdmitsCreator func(creator string) bool
}

// Service serves upload URLs and resumable uploads. It is safe for concurrent use.
type Service struct {
	deps  Deps
	store *store

	creating sync.Mutex // makes the checks and the creation of a resumable upload atomic

	stopping chan struct{}  // closed when Run is cancelled
	stopMu   sync.Mutex     // orders the closing of stopping and the start of an add
	adding   sync.WaitGroup // the adds of resumable uploads
}

// Open returns a Service, loading the resumable uploads that an earlier run left in deps.Dir.
func Open(deps Deps) (*Service, error) {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	if deps.CredentialTime == nil {
		deps.CredentialTime = deps.Wall
	}
	if deps.DiskSpace == nil {
		deps.DiskSpace = func() (uint64, uint64, error) { return reserve.DiskSpace(deps.Dir) }
	}
	store, err := openStore(deps)
	if err != nil {
		return nil, err
	}
	return &Service{deps: deps, store: store, stopping: make(chan struct{})}, nil
}

// sweepInterval is how often expired uploads are removed.
const sweepInterval = time.Minute

// Run removes expired uploads until ctx is cancelled. It then cancels the running adds of resumable
// uploads, which their clients can retry, and waits for them.
func (s *Service) Run(ctx context.Context) error {
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			var err error
			if s.deps.CheckClock != nil {
				err = s.deps.CheckClock()
			}
			if err == nil {
				s.store.sweep()
			}
			worker.Report(ctx, err)
		case <-ctx.Done():
			s.stopMu.Lock()
			close(s.stopping)
			s.stopMu.Unlock()
			s.adding.Wait()
			return nil
		}
	}
}

// beginAdd makes Run wait for an add, and reports false if it is stopping.
func (s *Service) beginAdd() bool {
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	select {
	case <-s.stopping:
		return false
	default:
		s.adding.Add(1)
		return true
	}
}

// add adds the files that next yields, which must have one root, and returns that root.
func (s *Service) add(ctx context.Context, next nextFile, params api.AddParams) (api.AddedOutput, error) {
	params.RequestID, params.Progress = rand.Text(), false
	form := newForm(next)
	var root api.AddedOutput
	err := s.deps.Adder.Add(ctx, form.reader(), params, func(out api.AddedOutput) error {
		root = out // the root comes last
		return nil
	})
	if failed := form.failure(); err != nil && failed != nil {
		err = failed // prefer it: the adder's parsers may have dropped its API error code
	}
	return root, err
}
