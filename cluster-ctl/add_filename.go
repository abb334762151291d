package main

import (
	"net/url"
	"path/filepath"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// setFilename records what the arguments of an add are called, for the dashboard.
func setFilename(params *api.AddParams, args []string) {
	var names []string
	for _, arg := range args {
		if name := lastElement(arg); name != "" {
			names = append(names, name)
		}
	}
	switch _, chosen := params.Metadata[filename.Key]; {
	case chosen || len(names) == 0 || params.NoPin:
	case params.Format == "car" && strings.EqualFold(filepath.Ext(names[0]), ".car"): // a download has the archive's content
		filename.Set(&params.PinOptions, names[0][:len(names[0])-len(".car")])
	case params.Wrap:
		filename.Set(&params.PinOptions, filename.OfDirectory(names...))
	default:
		filename.Set(&params.PinOptions, names[0])
	}
}

// lastElement returns the base name of a path or URL, or "" if it has none. The rest may be private.
func lastElement(arg string) string {
	if strings.Contains(arg, "://") {
		link, err := url.Parse(arg)
		if err != nil {
			return ""
		}
		return link.Path[strings.LastIndex(link.Path, "/")+1:]
	}
	full, err := filepath.Abs(arg)
	if err != nil || isStream(arg) {
		return ""
	}
	return filepath.Base(full)
}
