package dist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	distFile     = "dist.json"
	manifestFile = "release.json"
	distDate     = "January 02, 2006"
)

// distJSON is the content of dist.json, as dist.ipfs.tech defines it.
type distJSON struct {
	ID          string                  `json:"id"`
	Version     string                  `json:"version"`
	ReleaseLink string                  `json:"releaseLink"`
	Name        string                  `json:"name"`
	Owner       string                  `json:"owner"`
	Description string                  `json:"description"`
	Date        string                  `json:"date"`
	Platforms   map[string]distPlatform `json:"platforms"`
	Source      *distArchive            `json:"source,omitempty"`
}

type distPlatform struct {
	Name  string                 `json:"name"`
	Archs map[string]distArchive `json:"archs"`
}

type distArchive struct {
	Link   string `json:"link"`
	Cid    string `json:"cid"`
	SHA512 string `json:"sha512"`
}

// manifest is the content of release.json: what the index page shows of a release.
type manifest struct {
	metadata
	PublicKey    string         `json:"public_key,omitempty"`
	HasChangelog bool           `json:"has_changelog,omitempty"`
	Changes      string         `json:"changes,omitempty"` // this version's part of the changelog, in Markdown
	Files        []manifestItem `json:"files"`
}

type manifestItem struct {
	Name string `json:"name"`
	Size uint64 `json:"size"`
	OS   string `json:"os,omitempty"`
	Arch string `json:"arch,omitempty"`
}

// build returns the directory of a release and its manifest. key may be nil. The result depends only
// on the arguments, so publishing a release again changes nothing.
func (in Input) build(date time.Time, key *SecretKey) (node, manifest, error) {
	m := manifest{metadata: in.metadata, HasChangelog: in.changelog != "", Changes: changesOf(in.changelog, in.version)}
	m.Name, m.Date = cmp.Or(m.Name, in.product), date.Format(time.DateOnly)
	if key != nil {
		m.PublicKey = key.public().String()
	}
	var files []node
	for _, a := range in.archives {
		files = append(files, withSidecars(a.node)...)
		m.Files = append(m.Files, manifestItem{Name: a.name, Size: a.size, OS: a.os, Arch: a.arch})
	}
	for _, file := range in.others {
		if file.name == readmeFile || file.name == changelogFile {
			files = append(files, file)
			continue
		}
		files = append(files, withSidecars(file)...)
		m.Files = append(m.Files, manifestItem{Name: file.name, Size: file.size})
	}
	if !slices.ContainsFunc(files, func(file node) bool { return file.name == readmeFile }) {
		files = append(files, memoryFile(readmeFile, in.readme(m)))
	}
	distNode, err := jsonFile(distFile, in.distJSON(m, date))
	if err != nil {
		return node{}, m, err
	}
	manifestNode, err := jsonFile(manifestFile, m)
	files = append(files, distNode, manifestNode)
	sums := formatSums(files...)
	files = append(files, memoryFile(sumsFile, sums))
	if key != nil {
		files = append(files, memoryFile(signatureFile, key.sign(sums, in.product+" "+in.version)))
	}
	return newDirectory(in.version, files), m, err
}

// withSidecars returns a file and the files with its checksum and its CID.
func withSidecars(file node) []node {
	return []node{file, memoryFile(file.name+".sha512", formatSums(file)), memoryFile(file.name+".cid", []byte(file.cid.String()+"\n"))}
}

func (in Input) distJSON(m manifest, date time.Time) distJSON {
	d := distJSON{ID: in.product, Version: in.version, ReleaseLink: in.product + "/" + in.version, Name: m.Name, Owner: m.Owner,
		Description: m.Description, Date: date.Format(distDate), Platforms: map[string]distPlatform{}}
	for _, a := range in.archives {
		entry := distArchive{Link: "/" + a.name, Cid: a.cid.String(), SHA512: a.sha512}
		if a.os == "" {
			d.Source = &entry
			continue
		}
		if _, ok := d.Platforms[a.os]; !ok {
			d.Platforms[a.os] = distPlatform{Name: a.os + " Binary", Archs: map[string]distArchive{}}
		}
		d.Platforms[a.os].Archs[a.arch] = entry
	}
	return d
}

// readme returns the README of a release that brings none.
func (in Input) readme(m manifest) []byte {
	var text strings.Builder
	fmt.Fprintf(&text, "# %s %s\n\n", m.Name, in.version)
	if m.Description != "" {
		fmt.Fprintf(&text, "%s\n\n", m.Description)
	}
	fmt.Fprintf(&text, "Released on %s.\n\n", m.Date)
	for _, file := range m.Files {
		fmt.Fprintf(&text, "- [%s](%[1]s)\n", file.Name)
	}
	fmt.Fprintf(&text, "\nTo check a download, save %s beside it and run:\n\n    sha512sum -c --ignore-missing %[1]s\n", sumsFile)
	if m.PublicKey != "" {
		fmt.Fprintf(&text, "\nTo check the signature, also save %s, get the publisher's key from a source that you trust, and run:\n\n"+
			"    minisign -Vm %s -P KEY\n", signatureFile, sumsFile)
	}
	return []byte(text.String())
}
