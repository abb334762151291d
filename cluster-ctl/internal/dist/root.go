package dist

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// buildRoot returns the directory of the entire site.
func (s Site) buildRoot(ctx context.Context, c catalog) (node, error) {
	var children []node
	var sections []section
	for _, releases := range c.products() {
		offered := current(releases)
		if offered.manifest == nil {
			m, err := readJSON[manifest](ctx, s.Cluster, offered.root.String()+"/"+offered.path()+"/"+manifestFile)
			if err != nil {
				return node{}, fmt.Errorf("cannot read the release %s: %w", offered.path(), err)
			}
			offered.manifest = &m
		}
		children, sections = append(children, productDirectory(releases)), append(sections, newSection(offered, releases))
	}
	page, err := renderPage(c, sections)
	if err != nil {
		return node{}, err
	}
	catalogNode, err := jsonFile(catalogFile, c)
	return newDirectory("", append(append(children, page...), catalogNode)), err
}

func productDirectory(releases []entry) node {
	var children []node
	var versions strings.Builder
	for _, e := range releases {
		if e.root.Defined() {
			e.dir = node{name: e.Version, cid: e.Cid.Cid, dagSize: e.Size}
		}
		children = append(children, e.dir)
		versions.WriteString(e.Version + "\n")
	}
	return newDirectory(releases[0].Product, append(children, memoryFile("versions", []byte(versions.String()))))
}

// storedFiles returns the CIDs that a new root is likely to share with the old ones, besides those of
// entire releases: the entries of the roots, and the files of the releases that the new ones follow or
// replace.
func (s Site) storedFiles(ctx context.Context, before snapshot, after catalog) (map[cid.Cid]bool, error) {
	var dirs []string
	for _, head := range before.heads {
		dirs = append(dirs, head.Cid.String())
	}
	for _, added := range after.Entries {
		if added.root.Defined() {
			continue
		}
		at, _ := before.catalog.search(added.Product, added.Version)
		for _, e := range before.catalog.Entries[max(0, at-1):min(at+1, len(before.catalog.Entries))] {
			if e.Product == added.Product && !e.Removed {
				dirs = append(dirs, e.root.String()+"/"+e.path())
			}
		}
	}
	stored := map[cid.Cid]bool{}
	for _, dir := range dirs {
		for item, err := range s.Cluster.List(ctx, dir, api.Page{}) {
			if err != nil {
				return nil, err
			}
			stored[item.Cid.Cid] = item.Type != api.EntryUnknown
		}
	}
	return stored, nil
}

// pinOptions returns the options of a new root. It keeps the placement of the old root, and the
// replication factors that were last requested. Without any, it follows the cluster's policy.
func (s Site) pinOptions(requested api.PinOptions, before snapshot, generation int) api.PinOptions {
	options := requested
	options.Name, options.Mode = "dist:"+s.Name, api.ModeRecursive
	options.Metadata = map[string]string{metaSite: s.Name, metaGeneration: strconv.Itoa(generation)}
	if len(before.heads) > 0 {
		old := before.heads[0]
		options.Require, options.Avoid, options.SpreadBy = old.Require, old.Avoid, old.SpreadBy
		if !hasFactors(options) && old.Metadata[metaReplication] != "" {
			options.ReplicationFactorMin, options.ReplicationFactorMax = old.ReplicationFactorMin, old.ReplicationFactorMax
		}
		if s.Administrator {
			options.Prefer = old.Allocations // they have most of the blocks
		}
		var parents []string
		for _, head := range before.heads {
			parents = append(parents, head.Cid.String())
		}
		options.Metadata[metaParents] = strings.Join(parents, " ")
	}
	if hasFactors(options) {
		options.Metadata[metaReplication] = "chosen"
	}
	return options
}

func hasFactors(o api.PinOptions) bool {
	return o.ReplicationFactorMin != 0 || o.ReplicationFactorMax != 0
}
