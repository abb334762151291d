package diskset

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const (
	// MarkerFile identifies a disk. A known directory without it is the mount point of an unmounted disk.
	MarkerFile = "holdfast-disk.json"
	// probeFile is written to test a disk.
	probeFile = "holdfast-write-test"
	// PackSuffix is the extension of packs.
	PackSuffix = ".car"
)

// marker is the content of MarkerFile.
type marker struct {
	Repository string `json:"repository"`
	Disk       string `json:"disk"`
}

// fault is the reason why a disk is not in use.
type fault struct {
	state api.DiskState
	text  string
}

func (f *fault) Error() string { return f.text }

func faultf(state api.DiskState, format string, args ...any) *fault {
	return &fault{state, fmt.Sprintf(format, args...)}
}

// faultOf returns the fault in err, or else reports err as a failure of the disk.
func faultOf(err error) *fault {
	if f, ok := errors.AsType[*fault](err); ok {
		return f
	}
	return &fault{api.DiskFailed, err.Error()}
}

// readMarker returns the marker of the volume. The error wraps os.ErrNotExist if there is none.
func (v *Volume) readMarker() (m marker, err error) {
	data, err := call(v, func() ([]byte, error) { return atomicfile.Read(v.raw, v.raw.PathJoin(v.Dir, MarkerFile)) })
	if err != nil {
		return marker{}, err
	}
	if err := decode(data, &m); err != nil || m.Repository == "" || m.Disk == "" {
		return marker{}, faultf(api.DiskRefused, "its marker file %s is corrupt; if the disk belongs to this peer, "+
			"remove that file and run 'cluster-ctl disks use'", MarkerFile)
	}
	return m, nil
}

var errUnmounted = faultf(api.DiskMissing, "the directory or its marker file %s is absent, so the disk may not be mounted", MarkerFile)

// Verify fences the volume unless its marker is in place, and returns an error if it is fenced.
func (v *Volume) Verify() error {
	if v.own {
		return nil
	}
	m, err := v.readMarker()
	switch {
	case errors.Is(err, os.ErrNotExist):
		v.fence(errUnmounted)
	case isProcessLimit(err):
	case err != nil:
		v.fence(faultOf(err))
	case m.Disk != v.ID:
		v.fence(faultf(api.DiskMissing, "another disk was mounted in its place"))
	}
	return v.Err()
}

// isProcessLimit reports whether an error is due to a limit of the process rather than to the disk.
func isProcessLimit(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM)
}

// claim says which directories without a marker get one.
type claim int

const (
	claimNone  claim = iota
	claimEmpty       // an empty directory
	claimPacks       // also one that holds packs
)

// identify sets the volume's ID from its marker, which it writes first if may allows it.
func (v *Volume) identify(repository string, may claim) error {
	m, err := v.readMarker()
	switch {
	case errors.Is(err, os.ErrNotExist) && may == claimNone:
		return errUnmounted
	case errors.Is(err, os.ErrNotExist):
		m = marker{Repository: repository, Disk: rand.Text()}
		deadline := Deadline
		if may == claimPacks {
			deadline = listDeadline
		}
		_, err = callWithin(v, deadline, func() (struct{}, error) { return struct{}{}, v.writeMarker(m, may) })
	case err == nil && m.Repository != repository:
		return faultf(api.DiskRefused, "it belongs to another peer's repository (%q); if this peer's data directory was moved, "+
			"set ipfs.repo to its earlier repository; otherwise mount the right disk or, if that peer is "+
			"gone for good, remove the file %s and run 'cluster-ctl disks use'", m.Repository, MarkerFile)
	}
	v.ID = m.Disk
	return err
}

func (v *Volume) writeMarker(m marker, may claim) error {
	names, err := v.raw.List(v.Dir)
	if errors.Is(err, os.ErrNotExist) {
		return faultf(api.DiskMissing, "the directory does not exist; mount the disk and create it, or correct ipfs.disks")
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		switch {
		case name == "lost+found", name == probeFile, strings.HasPrefix(name, MarkerFile):
		case !strings.HasSuffix(name, PackSuffix):
			return faultf(api.DiskRefused, "it holds other files, such as %q; name an empty directory in ipfs.disks", name)
		case may != claimPacks:
			return faultf(api.DiskRefused, "it holds CAR files but no marker file; if they are packs that this peer may "+
				"index and later delete, run 'cluster-ctl disks use'")
		}
	}
	err = atomicfile.Replace(v.raw, v.raw.PathJoin(v.Dir, MarkerFile), encode(m))
	if isReadOnly(err) {
		return fmt.Errorf("%w; %s", err, writableHint)
	}
	return err
}

const writableHint = "the peer's user must own the directory, and under systemd it must be in ReadWritePaths="

func isReadOnly(err error) bool {
	return errors.Is(err, syscall.EROFS) || errors.Is(err, os.ErrPermission)
}
