package api

import (
	"io"
	gopath "path"
	"strings"
)

// EntryType is the kind of an Entry.
type EntryType string

// Entry types.
const (
	EntryFile      EntryType = "file"
	EntryDirectory EntryType = "directory"
	EntrySymlink   EntryType = "symlink"
	EntryOther     EntryType = "other"   // not UnixFS, such as dag-cbor; it can be downloaded as a CAR
	EntryUnknown   EntryType = "unknown" // in a listing, an entry whose block is missing or denied
)

// Entry describes a file, a directory or other content.
type Entry struct {
	// Name is the name in the directory, or else the last segment of the path. It is untrusted
	// input and can be any text, including "..".
	Name string    `json:"name"`
	Cid  Cid       `json:"cid"`
	Type EntryType `json:"type"` // file, directory, symlink, other (not UnixFS) or unknown (missing or denied)
	// Size is the length of a file in bytes. For a directory it is the size of all blocks below it, as
	// the directory states it.
	Size   uint64 `json:"size"`
	Target string `json:"target,omitempty"` // target of a symlink
}

// Page selects a part of a directory listing.
type Page struct {
	Offset int // number of entries to skip
	Limit  int // maximum number of entries; 0 means all
}

// ArchiveFormat is a format in which content is downloaded as one stream.
type ArchiveFormat string

// Archive formats.
const (
	ArchiveTar ArchiveFormat = "tar" // the files, below one top-level entry
	ArchiveCAR ArchiveFormat = "car" // the blocks, as a CARv1 with one root
)

// Download is content that is being read. The caller must close it. Read returns io.EOF only after
// all of the content.
type Download struct {
	io.ReadCloser
	// Size is the number of bytes that Read returns for a file or a part of one. For an archive it is
	// an estimate.
	Size uint64
}

// ParseContentPath is like ParsePath, but returns a CID as the path /ipfs/CID, and rejects /ipld/ paths.
func ParseContentPath(text string) (Path, error) {
	id, path, err := ParsePath(text)
	switch {
	case err != nil:
		return "", err
	case path == "":
		return Path("/ipfs/" + id.String()), nil
	case strings.HasPrefix(string(path), "/ipld/"):
		return "", Errorf(CodeInvalid, "%s is an IPLD path; use a CID, or a path that begins with /ipfs/ or /ipns/", quoteShort(text))
	}
	return path, nil
}

// Base returns the last segment of the path.
func (p Path) Base() string { return gopath.Base(string(p)) }
