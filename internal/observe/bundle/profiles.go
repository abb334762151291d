package bundle

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	mutexFraction = 10               // one in this many contentions is sampled
	blockRate     = time.Millisecond // one sample for this much time spent blocked
	// Listing each goroutine pauses the process, which must not cause an election. More than this many
	// are grouped by stack.
	maxListedGoroutines = 2000
)

// Local returns the files of this process: first the given sources and the snapshots of the Go runtime, then
// the profiles that are recorded for the given time.
func Local(ctx context.Context, record time.Duration, sources ...Source) Files {
	snapshots := []Source{Value("runtime.json", describeRuntime), Text("goroutines.txt", writeStacks),
		profile("goroutine"), profile("heap"), profile("threadcreate")}
	cpu := Source{name: "cpu.pprof", write: func(ctx context.Context, w io.Writer) error {
		return recordProfiles(ctx, w, min(record, api.MaxProfile))
	}}
	return func(yield func(api.BundleFile, error) bool) {
		for file := range Read(ctx, slices.Concat(snapshots, sources)...) {
			if !yield(file, nil) {
				return
			}
		}
		if record > 0 && yield(cpu.read(ctx), nil) {
			Read(ctx, profile("mutex"), profile("block"))(yield)
		}
	}
}

func profile(name string) Source {
	return Source{name: name + ".pprof", write: func(_ context.Context, w io.Writer) error { return pprof.Lookup(name).WriteTo(w, 0) }}
}

// recordProfiles writes a CPU profile. Contention is sampled only meanwhile, because that slows the process.
func recordProfiles(ctx context.Context, w io.Writer, duration time.Duration) error {
	if err := pprof.StartCPUProfile(w); err != nil {
		return fmt.Errorf("%w, for another bundle or another peer in this process", err)
	}
	defer pprof.StopCPUProfile()
	previous := runtime.SetMutexProfileFraction(mutexFraction)
	defer runtime.SetMutexProfileFraction(previous)
	runtime.SetBlockProfileRate(int(blockRate))
	defer runtime.SetBlockProfileRate(0)
	backoff.Sleep(ctx, duration)
	return ctx.Err()
}

// arguments matches the words of memory in a stack frame, which can be part of a key.
var arguments = regexp.MustCompile(`(?m)\([^()\n]*0x[^()\n]*\)$`)

func writeStacks(_ context.Context, w io.Writer) error {
	const grouped, listed = 1, 2
	if runtime.NumGoroutine() > maxListedGoroutines {
		return pprof.Lookup("goroutine").WriteTo(w, grouped)
	}
	var stacks bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, listed); err != nil {
		return err
	}
	_, err := w.Write(arguments.ReplaceAll(stacks.Bytes(), []byte("(...)")))
	return err
}

type runtimeInfo struct {
	Go          string `json:"go"`
	Platform    string `json:"platform"`
	CPUs        int    `json:"cpus"`
	MaxProcs    int    `json:"gomaxprocs"`
	MemoryLimit int64  `json:"memory_limit"`
}

func describeRuntime() runtimeInfo {
	return runtimeInfo{runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, runtime.NumCPU(), runtime.GOMAXPROCS(0), debug.SetMemoryLimit(-1)}
}
