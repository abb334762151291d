package bundle

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
)

const good, dead, frozen, older, deadlocked peer.ID = "\x00\x01a", "\x00\x01b", "\x00\x01c", "\x00\x01d", "\x00\x01e"

// peers fakes a peer with each fault. The deadlock lasts until the channel is closed.
type peers <-chan struct{}

func (peers) ID(_ context.Context, id peer.ID) (api.ID, error) { return api.ID{ID: id}, nil }

func (peers) Workers(context.Context, peer.ID) (api.PeerWorkers, error) {
	return api.PeerWorkers{}, errors.New("unknown method")
}

func (p peers) DebugFiles(ctx context.Context, id peer.ID, _ time.Duration) Files {
	small := Value("small", func() int { return 1 })
	return func(yield func(api.BundleFile, error) bool) {
		switch id {
		case good:
			Read(ctx, small, Value("../up", func() int { return 1 }), Value("large", func() []byte { return make([]byte, maxFileBytes) }))(yield)
		case deadlocked:
			Read(ctx, Value("locked", func() struct{} { return <-p }), small)(yield)
		case frozen:
			<-ctx.Done()
			yield(api.BundleFile{}, ctx.Err())
		case older:
			yield(api.BundleFile{}, api.Errorf(api.CodeUnsupported, "older"))
		default:
			yield(api.BundleFile{}, errors.New(`Get "https://host/PLANTED": refused`))
		}
	}
}

func newCollector(t *testing.T) *Collector {
	return &Collector{Self: good, Wall: time.Now,
		Members: func() map[peer.ID]string {
			return map[peer.ID]string{good: "../../x", dead: "same", frozen: "same", older: "", deadlocked: "e"}
		},
		FilesOf: func(ctx context.Context, id peer.ID, profile time.Duration) Files {
			return Fetch(ctx, peers(t.Context().Done()), id, profile)
		}}
}

func TestBundleListsWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		if err := newCollector(t).Write(t.Context(), api.BundleRequest{}, &out); err != nil {
			t.Fatal(err)
		}
		archive, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
		if err != nil {
			t.Fatal(err)
		}
		var manifest api.BundleManifest
		text, err := fs.ReadFile(archive, api.BundleManifestFile)
		if err = errors.Join(err, json.Unmarshal(text, &manifest)); err != nil {
			t.Fatal(err)
		}
		got := map[peer.ID]string{}
		for _, part := range manifest.Peers {
			got[part.Peer] = strings.Join(part.Files, ",") + "|" + strings.Join(slices.Sorted(maps.Keys(part.Missing)), ",") + "|" + part.Error
			for _, name := range part.Files {
				if _, err := fs.ReadFile(archive, part.Directory+"/"+name); err != nil { // also for a path with ..
					t.Error(err)
				}
			}
		}
		if want := (map[peer.ID]string{good: "small,_._up|large|", deadlocked: "small|locked|", frozen: "||context deadline exceeded",
			older: "id.json|workers.json|older", dead: `||Get "https://host/(hidden)": refused`}); !maps.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestOneBundleAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCollector(t)
		ctx, cancel := context.WithCancel(t.Context())
		first := make(chan error)
		go func() { first <- c.Write(ctx, api.BundleRequest{}, io.Discard) }()
		synctest.Wait()
		for id, want := range map[peer.ID]api.Code{good: api.CodeConflict, "other": api.CodeNotFound} {
			var out bytes.Buffer
			if err := c.Write(ctx, api.BundleRequest{Peers: []peer.ID{id}}, &out); api.CodeOf(err) != want || out.Len() > 0 {
				t.Errorf("%v after %d bytes, want %s", err, out.Len(), want)
			}
		}
		cancel()
		if err := <-first; !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled bundle: %v", err)
		}
		if err := c.Write(t.Context(), api.BundleRequest{Peers: []peer.ID{dead}}, io.Discard); err != nil {
			t.Errorf("the next bundle: %v", err)
		}
	})
}

func TestLocalFilesHaveNoSecrets(t *testing.T) {
	c := config.New()
	c.Users = map[string]string{"ann": "PLANTED"}
	c.RESTSecret, c.IPFSNodeAuth, c.TracingHeaders = "PLANTED", "bearer:PLANTED", "Authorization=Bearer PLANTED"
	c.IPFSNode, c.TracingEndpoint = "http://PLANTED:PLANTED@kubo:5001", "https://otel/a PLANTED"
	c.IPFSDelegatedRouters = []string{"https://router?key=PLANTED", "https://router#PLANTED", "https://PLANTED:1/x@router", "https://a:%PLANTED@b"}
	c.IPFSDNSResolvers = map[string]string{"eth": "https://dns/PLANTED"}
	files := map[string]string{}
	for file := range Local(t.Context(), time.Millisecond,
		Value("settings", func() map[string]Setting { return Settings(config.Effective{Config: c}.Lines()) }),
		Value("error", func() string { return `Post "HTTPS://hooks/a?b=c&d=PLANTED": EOF` })) {
		if files[file.Name] = string(file.Data); len(file.Data) == 0 || bytes.Contains(file.Data, []byte("PLANTED")) {
			t.Errorf("%s: %s%s", file.Name, file.Error, file.Data)
		}
	}
	const gzipMagic = "\x1f\x8b"
	for name, want := range map[string]string{"settings": "http://kubo:5001/(hidden)", "error": "EOF", "goroutines.txt": "testing.tRunner(...)",
		"cpu.pprof": gzipMagic, "heap.pprof": gzipMagic, "block.pprof": gzipMagic} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q", name, want)
		}
	}
	if c.IPFSDNSResolvers["eth"] != "https://dns/PLANTED" || runtime.SetMutexProfileFraction(-1) != 0 {
		t.Error("the settings in use or the sampling rate have changed")
	}
}

func FuzzRedactionKeepsJSONValid(f *testing.F) {
	for _, seed := range []string{`http://a\`, `"http://a/b"`, "http://a\nb", "http://[fe80::1%25%22]/", "http://%ff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file := Value("", func() string { return text }).read(t.Context()); !json.Valid(file.Data) {
			t.Errorf("%q becomes %s", text, file.Data)
		}
	})
}
