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

// Keys of the pages of the Pinning Service API, Pinata, Storacha, NFT.Storage and Lighthouse.
var (
	pageListKeys  = []string{"results", "rows", "files", "fileList", "value", "data"}
	pageTotalKeys = []string{"count", "totalFiles"}
	pageKeys      = slices.Concat(pageListKeys, pageTotalKeys, []string{"ok", "size", "cursor", "before", "after", "next_page_token"})
)

// pageCount compares the entries of concatenated pages with the total that they state.
type pageCount struct{ entries, total int }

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
	list := fields[pageListKeys[at]]
	var entries []json.RawMessage
	_ = json.Unmarshal(list, &entries) // it is a valid array
	offset := bytes.Index(text, list)
	line += bytes.Count(text[:offset], []byte("\n"))
	for _, entry := range entries {
		start := bytes.Index(list, entry)
		line += bytes.Count(list[:start], []byte("\n"))
		r.takeEntry(line, entry)
		line, list = line+bytes.Count(entry, []byte("\n")), list[start+len(entry):]
	}
	for _, key := range pageTotalKeys {
		if total := -1; json.Unmarshal(fields[key], &total) == nil && total >= 0 {
			r.pages = pageCount{r.pages.entries + len(entries), max(r.pages.total, total)}
			return true
		}
	}
	r.warn("the file may be only one page of a service's listing, and states no total; compare the number of pins with the service's")
	return true
}

// endPages queues an error if pages of a listing are missing.
func (r *Reader) endPages() {
	if r.pages.entries < r.pages.total {
		r.incomplete(r.line, fmt.Sprintf("the listing has %d pins, but its pages in this file have %d "+
			"(append the other pages, or run 'cluster-ctl import-pins --from URL')", r.pages.total, r.pages.entries))
	}
}
