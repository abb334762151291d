package source

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pinset is this peer's replica of the pinset.
type Pinset interface {
	backup.Snapshotter
	secrets.Pinset
	ClusterID() string
}

// Source implements archive.Source.
type Source struct {
	Pinset Pinset
	// CatchUp waits until Pinset has every acknowledged write.
	CatchUp func(context.Context) error
	// LocalBlock reads a verified block of this peer.
	LocalBlock func(context.Context, cid.Cid) ([]byte, error)
	// Gather is blocktransfer.Peers.Gather.
	Gather func(ctx context.Context, wanted []cid.Cid, pins []api.Cid, deliver func(blocks.Block) bool) (certain bool)
	Wall   func() time.Time
	// Closed returns the settings that close access to the cluster.
	Closed func() managed.Closure
}

// catchUpTimeout is how long an export waits for a leader. A cluster without one needs a backup all the more.
const catchUpTimeout = 15 * time.Second

// export calls begin, and then writes the gzipped export.
func (s Source) export(ctx context.Context, to io.Writer, begin func(api.BackupInfo) error) error {
	limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
	stale := s.CatchUp(limited) != nil
	cancel()
	info := api.BackupInfo{Cluster: s.Pinset.ClusterID(), Stale: stale, Secrets: secrets.Count(s.Pinset)}
	if info.Cluster == "" {
		return api.Errorf(api.CodeUnavailable, "this peer has not received the pinset yet; try again, or use another peer")
	}
	buffered := bufio.NewWriterSize(to, 64<<10)
	packed, _ := gzip.NewWriterLevel(buffered, gzip.BestSpeed) // the level is valid
	lines := backup.NewWriter(packed)
	err := backup.Dump(ctx, s.Pinset, s.Wall(), func(index uint64) error { info.Index = index; return begin(info) }, func(record backup.Record) error {
		if record.Pin.IsShard() { // a sharded pin is archived as its DAG
			return nil
		}
		return lines.WriteRecord(record)
	})
	closure := s.Closed()
	for _, key := range slices.Sorted(maps.Keys(closure)) {
		value, _ := json.Marshal(managed.ClosedAccess{Peers: closure[key]}) // it has only a string
		if err == nil {                                                     // unlike backup.Writer.Closed, these also describe a snapshot that has only secrets
			err = lines.WriteRecord(backup.Record{Stored: &state.Record{RecordKey: state.RecordKey{Kind: managed.ClosedAccessKind, Name: key}, Value: string(value)}})
		}
	}
	for _, finish := range []func() error{lines.End, packed.Close, buffered.Flush} {
		if err == nil {
			err = finish()
		}
	}
	return err
}

// BackupPinset implements archive.Source.
func (s Source) BackupPinset(ctx context.Context) (api.BackupInfo, io.ReadCloser, error) {
	in, out := io.Pipe()
	begun, ended := make(chan api.BackupInfo, 1), make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		err = s.export(ctx, out, func(info api.BackupInfo) error { begun <- info; return nil })
		out.CloseWithError(err)
	}()
	select {
	case info := <-begun:
		return info, exportReader{in, ended}, nil
	case <-ended: // a successful export cannot end before it is read
		return api.BackupInfo{}, nil, err
	}
}

// exportReader waits in Close until the pinset is no longer read.
type exportReader struct {
	*io.PipeReader
	ended <-chan struct{}
}

func (r exportReader) Close() error {
	err := r.PipeReader.Close()
	<-r.ended
	return err
}

// BackupSecrets implements archive.Source.
func (s Source) BackupSecrets(_ context.Context, keys []string) (io.ReadCloser, error) {
	recipients, err := secrets.ParseRecipients(keys)
	if err != nil {
		return nil, err
	}
	if len(recipients) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "no public key was given; 'age-keygen' makes one")
	}
	var sealed bytes.Buffer
	return io.NopCloser(&sealed), secrets.Seal(&sealed, s.Pinset, recipients)
}

// BackupBlocks implements archive.Source.
func (s Source) BackupBlocks(ctx context.Context, wanted []api.WantedBlock) iter.Seq2[api.SuppliedBlock, error] {
	return func(yield func(api.SuppliedBlock, error) bool) {
		open, pins, certain := map[cid.Cid][]int{}, map[api.Cid]bool{}, true
		var remote []cid.Cid
		var data []byte
		var err error
		for i, want := range wanted {
			if api.CodeOf(err) != api.CodeUnavailable { // a node that hangs would take its timeout for each block
				data, err = s.LocalBlock(ctx, want.Cid.Cid)
			}
			if err == nil {
				if !yield(api.SuppliedBlock{Wanted: i, Data: data}, nil) {
					return
				}
				continue
			}
			if open[want.Cid.Cid] == nil {
				remote = append(remote, want.Cid.Cid)
			}
			open[want.Cid.Cid], pins[want.Pin] = append(open[want.Cid.Cid], i), true
			certain = certain && api.CodeOf(err) == api.CodeNotFound
		}
		more := true
		answer := func(id cid.Cid, data []byte, missing api.Code) bool {
			for _, i := range open[id] {
				more = more && yield(api.SuppliedBlock{Wanted: i, Data: data, Missing: missing}, nil)
			}
			delete(open, id)
			return more
		}
		missing := api.CodeNotFound
		if !s.Gather(ctx, remote, slices.Collect(maps.Keys(pins)), func(b blocks.Block) bool { return answer(b.Cid(), b.RawData(), "") }) || !certain {
			missing = api.CodeUnavailable
		}
		if more && ctx.Err() != nil { // the rest must not count as missing
			yield(api.SuppliedBlock{}, api.Errorf(api.CodeUnavailable, "the peer stopped reading blocks: %w", ctx.Err()))
			return
		}
		for _, id := range remote {
			answer(id, nil, missing)
		}
	}
}

// Bindings returns the routes through which a client reads the source.
func (s Source) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.BackupPinset.Bind(func(ctx context.Context, _ operation.None) (operation.File, error) {
			return operation.File{Name: "pinset", Write: func(w io.Writer) error {
				return s.export(ctx, w, func(info api.BackupInfo) error { return json.NewEncoder(w).Encode(info) })
			}}, nil
		}),
		ops.BackupSecrets.Bind(func(ctx context.Context, body []byte) (operation.File, error) {
			sealed, err := s.BackupSecrets(ctx, strings.FieldsFunc(string(body), func(r rune) bool { return r == '\n' || r == '\r' }))
			return operation.File{Name: "secrets.age", Write: func(w io.Writer) error { _, err := io.Copy(w, sealed); return err }}, err
		}),
		ops.BackupBlocks.Bind(func(ctx context.Context, body []byte) (operation.File, error) {
			wanted, err := ops.ParseWanted(body)
			return operation.File{Name: "blocks", Write: func(w io.Writer) error { return s.writeBlocks(ctx, wanted, w) }}, err
		}),
	}
}

func (s Source) writeBlocks(ctx context.Context, wanted []api.WantedBlock, w io.Writer) error {
	out := bufio.NewWriterSize(w, 32<<10)
	for block, err := range s.BackupBlocks(ctx, wanted) {
		if err == nil {
			err = ops.WriteSupplied(out, block)
		}
		if err != nil {
			return err
		}
	}
	return out.Flush()
}
