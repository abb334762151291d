package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// resumeState is what add --resume saves about an upload, in the user's cache directory.
type resumeState struct {
	Identity string           `json:"identity"` // digest of the file's identity and of the options
	Upload   client.UploadRef `json:"upload"`
}

const (
	// resumeStateAge is the age at which a state file of 'add --resume' is deleted, long after its
	// upload has expired on the peer.
	resumeStateAge = 30 * 24 * time.Hour
	// cancelTimeout bounds the attempt to discard an upload, which otherwise expires.
	cancelTimeout = 5 * time.Second
)

// checkResumable checks that files is one regular file.
func checkResumable(files client.Files) error {
	paths, stat := files.Paths, os.Lstat
	if files.Follow {
		stat = os.Stat
	}
	if len(paths) == 1 {
		if info, err := stat(paths[0]); err == nil && info.Mode().IsRegular() {
			return nil
		} else if err == nil && info.Mode().Type() == fs.ModeSymlink {
			return usagef("--resume takes one regular file, not a symbolic link; use --dereference-args to follow it")
		} else if errors.Is(err, fs.ErrNotExist) && paths[0] != "-" {
			return usagef("cannot add: %v", err)
		}
	}
	return usagef("--resume takes one regular file; put a directory into a CAR archive and add that with --format car")
}

// addResumable uploads one file, continuing the upload of an earlier run if neither the file nor the
// options have changed.
func (a *addRun) addResumable(ctx context.Context, params api.AddParams) (api.AddedOutput, error) {
	file, err := openUnchanging(a.files.Paths[0])
	if err != nil {
		return api.AddedOutput{}, err
	}
	defer file.Close()
	statePath, err := resumeStatePath(file.Name())
	if err != nil {
		return api.AddedOutput{}, fmt.Errorf("--resume needs a cache directory for its state; set XDG_CACHE_HOME: %w", err)
	}
	state, saved := resumeState{Identity: uploadIdentity(file, params)}, readResumeState(statePath)
	if saved.Identity == state.Identity {
		state = saved
	} else {
		a.cancelUpload(ctx, saved.Upload)
	}
	root, err := a.cluster.AddResumable(ctx, client.Resumable{Name: file.info.Name(), Content: file, Size: file.info.Size(),
		Upload: state.Upload, Progress: a.files.Progress, Created: func(upload client.UploadRef) error {
			state.Upload = upload
			return state.write(statePath)
		}}, params)
	switch {
	case errors.Is(err, api.ErrInvalid): // the same bytes would fail again
		a.cancelUpload(ctx, state.Upload)
	case err != nil && state.Upload.ID != "":
		return root, fmt.Errorf("%w; run the same command within a day to continue the upload", err)
	}
	_ = os.Remove(statePath) // harmless if it fails: the next run finds the saved upload finished or gone
	return root, err
}

// cancelUpload frees the space that an abandoned upload reserves, if its peer can be reached.
func (a *addRun) cancelUpload(ctx context.Context, upload client.UploadRef) {
	ctx, cancel := context.WithTimeout(ctx, cancelTimeout)
	defer cancel()
	_ = a.cluster.CancelUpload(ctx, upload)
}

// uploadIdentity returns a digest that changes with the file or the options.
func uploadIdentity(file *unchangingFile, params api.AddParams) string {
	if params.ExpireIn > 0 {
		params.ExpireAt = time.Time{} // derived from the current time, so it would differ on every run
	}
	params.Metadata = filename.Without(params.Metadata) // an upload that an earlier release began has no file name
	options := params.PinOptions.Query().Encode()
	dag, _ := json.Marshal([]any{params.Format + params.CidProfile(), params.Layout, params.Chunker, params.HashFun, params.CidVersion, params.RawLeaves,
		params.Wrap, params.Local, params.NoPin, params.ExpireIn}) // plain values always encode
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%d %d %s %s %s",
		file.info.Size(), file.info.ModTime().UnixNano(), inodeIdentity(file.File), dag, options)))
}

// resumeStatePath returns the file in which 'add --resume' saves its state for the file at an
// absolute path. It creates the state directory, and removes old state files from it.
func resumeStatePath(path string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "holdfast", "uploads")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > resumeStateAge {
			_ = os.Remove(filepath.Join(dir, entry.Name())) // the next run tries again
		}
	}
	return filepath.Join(dir, fmt.Sprintf("%x.json", sha256.Sum256([]byte(path)))), err
}

// readResumeState returns the zero state if the file is absent or corrupt, so the upload starts over.
func readResumeState(path string) (state resumeState) {
	if data, err := os.ReadFile(path); err != nil || json.Unmarshal(data, &state) != nil {
		return resumeState{}
	}
	return state
}

func (s resumeState) write(path string) error {
	data, err := json.Marshal(s)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save the state of the upload: %w", err)
	}
	return nil
}

// unchangingFile is a file whose reads fail once it has been modified, so that a mix of two versions
// is never pinned.
type unchangingFile struct {
	*os.File
	info fs.FileInfo
}

func openUnchanging(path string) (*unchangingFile, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot add: %w", err)
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &unchangingFile{File: file, info: info}, nil
}

func (f *unchangingFile) ReadAt(p []byte, offset int64) (int, error) {
	n, readErr := f.File.ReadAt(p, offset)
	now, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if now.Size() != f.info.Size() || !now.ModTime().Equal(f.info.ModTime()) {
		return 0, fmt.Errorf("%s changed during the upload; add it again when it is complete", f.Name())
	}
	return n, readErr
}
