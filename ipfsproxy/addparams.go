package ipfsproxy

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxInline is how many bytes Kubo lets a CID hold itself.
const maxInline = 128

// addParams reads what makes the DAG and the pin, with Kubo's messages.
func (c *call) addParams(now time.Time, set importSettings) (api.AddParams, error) {
	params := api.NewAddParams()
	for name, instead := range map[string]string{
		"nocopy": "the files are on your machine, not on the peers'; add without it",
		"shard":  "add without it; a folder of any size and number of entries is one pin",
	} {
		if c.on(name, false) {
			return params, unsupported(name, instead)
		}
	}
	options, err := c.pinOptions(now)
	if err != nil {
		return params, err
	}
	params.PinOptions = options
	if c.text("expire-at") == "" {
		params.ExpireIn, _ = syntax.Duration(c.text("expire-in")) // it was checked
	}
	mode, err := c.fileMode(&params)
	if err != nil {
		return params, err
	}
	if err := c.pinParams(&params); err != nil {
		return params, err
	}
	params.Wrap = c.on("wrap-with-directory", false)
	params.Progress = c.on("progress", false)
	// What is put into the tree of files (MFS) of this peer later lives on the
	// blocks that are here: that copies no more than the root. Without a pin they
	// are needed nowhere else.
	params.Local, params.Near = params.NoPin || c.on("local", false), true
	if err := c.checkToFiles(params); err != nil {
		return params, err
	}
	if c.on("trickle", or(c.text("layout"), set.UnixFSDAGLayout) == "trickle") {
		params.Layout = "trickle"
	}
	params.Chunker = or(c.text("chunker"), set.UnixFSChunker, params.Chunker)
	params.HashFun = or(c.text("hash"), set.HashFunction, params.HashFun)
	if err := c.unixfsParams(&params.Unixfs, mode, set); err != nil {
		return params, err
	}
	return params, c.cidParams(&params, set)
}

// or is the first text that is not empty.
func or(texts ...string) string {
	for _, text := range texts {
		if text != "" {
			return text
		}
	}
	return ""
}

// fileMode reads an option that two kinds of clients know: a number is Kubo's,
// the mode of files; a word is the incumbent's, the mode of the pin.
func (c *call) fileMode(params *api.AddParams) (os.FileMode, error) {
	switch text := c.text("mode"); text {
	case "", string(api.ModeRecursive):
		return 0, nil
	case string(api.ModeDirect):
		params.Mode = api.ModeDirect
		return 0, nil
	default:
		mode, err := strconv.ParseUint(text, 0, 32)
		if err != nil {
			return 0, api.Errorf(api.CodeUnsupported, "option \"mode\": %q is neither a mode of files, such as 0644, nor one of pins: recursive, direct", text)
		}
		return os.FileMode(mode), nil
	}
}

func (c *call) pinParams(params *api.AddParams) error {
	params.OnlyHash = c.on("only-hash", false)
	params.NoPin = params.OnlyHash || !c.on("pin", true) || c.on("no-pin", false)
	if !c.given("pin-name") {
		return nil
	}
	if params.NoPin {
		return errors.New("pin-name option requires pin to be set")
	}
	if len(c.text("pin-name")) > maxPinName {
		return fmt.Errorf("pin name is %d bytes (max %d bytes)", len(c.text("pin-name")), maxPinName)
	}
	params.Name = c.text("pin-name")
	return nil
}

// unixfsParams reads how files and folders become nodes.
func (c *call) unixfsParams(u *api.UnixfsParams, mode os.FileMode, set importSettings) error {
	u.Inline, u.InlineLimit = c.on("inline", false), c.integer("inline-limit", 32)
	if u.Inline && u.InlineLimit > maxInline {
		return fmt.Errorf("inline-limit %d exceeds maximum allowed size of %d bytes", u.InlineLimit, maxInline)
	}
	u.FileLinks = c.integer("max-file-links", set.UnixFSFileMaxLinks)
	u.DirectoryLinks = c.integer("max-directory-links", set.UnixFSDirectoryMaxLinks)
	u.HAMTFanout = c.integer("max-hamt-fanout", set.UnixFSHAMTDirectoryMaxFanout)
	u.ShardAbove, u.ShardBy = set.shardAbove(), set.UnixFSHAMTDirectorySizeEstimation
	u.NoEmptyFolders = !c.on("empty-dirs", true)
	u.KeepMode, u.KeepMtime, u.Mode = c.on("preserve-mode", false), c.on("preserve-mtime", false), mode
	seconds, nanoseconds := c.integer("mtime", 0), c.integer("mtime-nsecs", 0)
	switch {
	case seconds == 0 && nanoseconds != 0:
		return errors.New(`option "mtime-nsecs" requires "mtime" to be provided as well`)
	case nanoseconds > 999_999_999:
		return errors.New("mtime nanoseconds must be in range [1, 999999999]")
	case seconds != 0:
		u.Mtime = time.Unix(int64(seconds), int64(nanoseconds))
	}
	return nil
}

// cidParams chooses the version of the CIDs, and whether leaves are raw.
func (c *call) cidParams(params *api.AddParams, set importSettings) error {
	version, given := c.integer("cid-version", 0), c.given("cid-version")
	if !given && set.CidVersion != nil {
		version, given = *set.CidVersion, true
	}
	if !strings.EqualFold(params.HashFun, "sha2-256") {
		if given && version == 0 {
			return errors.New("CIDv0 only supports sha2-256")
		}
		version = 1 // version 0 has no room for other hashes
	}
	params.CidVersion = version
	raw, given := c.on("raw-leaves", version > 0), c.given("raw-leaves")
	if !given && set.UnixFSRawLeaves != nil {
		raw, given = *set.UnixFSRawLeaves, true
	}
	if u := params.Unixfs; u.KeepMode || u.KeepMtime || u.Mode != 0 || !u.Mtime.IsZero() {
		if given && raw {
			return errors.New("raw-leaves can't be used with UnixFS metadata like mode or modification time")
		}
		raw = false // only dag-pb has room for them
	}
	params.RawLeaves = raw
	return nil
}
