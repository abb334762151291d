package main

import (
	"os"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// placeholderRoot is the empty CID that some tools write as the root of a CAR that has none.
const placeholderRoot = "bafkqaaa"

// warnOfLinks names the arguments that were added as symbolic links, without their content.
func (a *addRun) warnOfLinks() {
	for _, path := range a.files.Paths {
		if target, err := os.Readlink(path); err == nil && !a.files.Follow && path != "-" {
			a.Notef("warning: %s is a symbolic link, and only the link was added; use --dereference-args to add %s", show.Name(path), show.Name(target))
		}
	}
}

// warnOfPart says what is left to do after one part of a split CAR. It reports whether there is no root.
func (a *addRun) warnOfPart(params api.AddParams) (rootless bool) {
	rootless = !a.last.Cid.Defined()
	switch {
	case params.Format != "car":
	case rootless || a.last.Cid.String() == placeholderRoot:
		a.Notef("warning: the CAR has no root, so its blocks are stored but not pinned; add the part with the root before the next garbage collection")
	case a.last.Missing != nil:
		a.Notef("warning: the content is incomplete: block %s was found neither in the CAR nor in the cluster; add the remaining parts", a.last.Missing)
	}
	return rootless
}
