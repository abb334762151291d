package pinlist

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// maxPage is the most bytes in one page of a service's listing.
const maxPage = 32 << 20

// keyCids is the key of a list of CIDs in an object that is no page.
const keyCids = "cids"

// Keys of the pages of the Pinning Service API, Pinata, Storacha, NFT.Storage and Lighthouse.
var (
	pageListKeys  = []string{"results", "rows", "files", "fileList", "value", "data"}
	pageTotalKeys = []string{"count", "totalFiles"}
	pageKeys      = slices.Concat(pageListKeys, pageTotalKeys, []string{"ok", "size", "cursor", "before", "after", "next_page_token", keyCids})
)

// pageCount compares the entries of concatenated pages with the total that they state.
type pageCount struct {
	entries, total int
	directory      string // of the last added file that was skipped, until its own line is read
}

// mayBePage reports whether the first key of an object is one that a page has.
func mayBePage(text []byte) bool {
	_, rest, _ := bytes.Cut(text, []byte(`"`))
	key, _, _ := bytes.Cut(rest, []byte(`"`))
	return slices.Contains(pageKeys, string(key))
}

// pageFields returns the members of a page, which may be inside "data". It returns nil for an object with a CID.
func pageFields(text []byte) object {
	fields := objectOf(text)
	if findColumns(slices.Collect(maps.Keys(fields)), referenceColumns) != nil {
		return nil
	}
	if data := objectOf(fields["data"]); data != nil && findColumns(slices.Collect(maps.Keys(data)), referenceColumns) == nil {
		return data
	}
	return fields
}

// takePage queues the entries of a page of a service's listing. It returns false for any other object.
func (r *Reader) takePage(line int, text []byte) bool {
	fields := pageFields(text)
	at := slices.IndexFunc(pageListKeys, func(key string) bool { return bytes.HasPrefix(fields[key], []byte("[")) })
	if at < 0 {
		return false
	}
	entries := r.takeList(line, text, fields[pageListKeys[at]], true)
	for _, key := range pageTotalKeys {
		if total := -1; json.Unmarshal(fields[key], &total) == nil && total >= 0 {
			r.pages.entries, r.pages.total = r.pages.entries+entries, max(r.pages.total, total)
			return true
		}
	}
	r.warn("the file may be only one page of a service's listing, and states no total; compare the number of pins with the service's")
	return true
}

// takeCids handles {"cids": […]}. It returns false for any other object.
func (r *Reader) takeCids(line int, text []byte) bool {
	fields := objectOf(text)
	list := fields[keyCids]
	delete(fields, keyCids)
	others := slices.Sorted(maps.Keys(fields))
	if !bytes.HasPrefix(list, []byte("[")) || findColumns(others, referenceColumns) != nil {
		return false
	}
	for _, key := range others {
		if !isDescriptive(key) && !slices.Contains(pageKeys, key) && !r.options.Unpinning {
			r.fail(line, fmt.Errorf("the key %.100q beside %q sets no option; use a flag, or give each CID an object", key, keyCids))
			return true
		}
		r.warn("the key %.100q is ignored", key)
	}
	r.takeList(line, text, list, false)
	return true
}

// takeList queues the entries of an array inside text, which begins in line, and returns their number.
func (r *Reader) takeList(line int, text, list []byte, inPage bool) int {
	var entries []json.RawMessage
	_ = json.Unmarshal(list, &entries) // it is a valid array
	offset := bytes.Index(text, list)
	line += bytes.Count(text[:offset], []byte("\n"))
	for _, entry := range entries {
		start := bytes.Index(list, entry)
		line += bytes.Count(list[:start], []byte("\n"))
		if entry[0] == '"' {
			r.takeString(line, entry)
		} else {
			r.takeEntry(line, entry, inPage)
		}
		line, list = line+bytes.Count(entry, []byte("\n")), list[start+len(entry):]
	}
	return len(entries)
}

// endPages queues an error if pages of a listing are missing, or the end of the output of an add.
func (r *Reader) endPages() {
	if r.pages.directory != "" {
		r.incomplete(r.Lines(), fmt.Sprintf("the line of the added directory %.100q is missing", r.pages.directory))
	}
	if r.pages.entries < r.pages.total {
		r.incomplete(r.line, fmt.Sprintf("the listing has %d pins, but its pages in this file have %d "+
			"(append the other pages, or run 'cluster-ctl import-pins --from URL')", r.pages.total, r.pages.entries))
	}
}
