package dashboard

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// fileRow is an entry of a directory, or a step of the path to it.
type fileRow struct {
	api.Entry
	// These links are empty if they do not apply, or if no path can address the entry.
	Open, Download, CAR string
}

type filesData struct {
	pinHeader
	Trail   []fileRow // the directories above Current
	Current fileRow
	Rows    []fileRow
	Pager   pager
	Err     *api.Error
}

// contentPath returns the path inside the pin that the URL names: "" or "/a/b".
func (v *request) contentPath() string {
	return strings.TrimSuffix(path.Clean("/"+v.query.Get("path")), "/")
}

func (h pinHeader) fileRow(entry api.Entry, at string) fileRow {
	row := fileRow{Entry: entry}
	download := withParams(h.URL("/download"), "path", at)
	switch entry.Type {
	case api.EntryDirectory:
		row.Open, row.Download = withParams(h.URL("/files"), "path", at), withParams(download, "format", "tar")
	case api.EntryFile:
		row.Download = download
	}
	row.CAR = withParams(download, "format", "car")
	return row
}

// pinFiles lists a directory of a pin.
func (v *request) pinFiles() error {
	ctx, cancel := v.context()
	defer cancel()
	header, err := v.findPin(ctx, "/files")
	if err != nil {
		return err
	}
	data, at := filesData{pinHeader: header}, v.contentPath()
	for above := at; above != ""; {
		above = above[:strings.LastIndex(above, "/")]
		step := api.Entry{Name: above[strings.LastIndex(above, "/")+1:], Type: api.EntryDirectory}
		data.Trail = append([]fileRow{header.fileRow(step, above)}, data.Trail...)
	}
	full := header.Pin.Cid.String() + at
	entry, err := v.in().Stat(ctx, full)
	entry.Name = at[strings.LastIndex(at, "/")+1:]
	data.Current = header.fileRow(entry, at)
	if err == nil && entry.Type == api.EntryDirectory {
		parsed, _ := strconv.ParseUint(v.query.Get("after"), 10, 31) // anything else selects the first or an empty page
		offset, next := int(parsed), ""
		var entries []api.Entry
		var more bool
		if entries, more, err = collect(v.in().List(ctx, full, api.Page{Offset: offset, Limit: pageSize + 1}), 0, pageSize); more {
			next = strconv.Itoa(offset + pageSize)
		}
		data.Pager = v.cursorPager(next)
		for _, child := range entries {
			row := fileRow{Entry: child}
			if child.Name != "" && child.Name != "." && child.Name != ".." && !strings.Contains(child.Name, "/") {
				row = header.fileRow(child, at+"/"+child.Name)
			}
			data.Rows = append(data.Rows, row)
		}
	}
	if err != nil {
		data.Err = describeError(err)
	}
	return render(v, header.view("files"), data)
}

// download sends a file of a pin, or a part of the pin as a tar or CAR archive.
func (v *request) download() error {
	ctx, cancel := v.context()
	defer cancel()
	header, err := v.findPin(ctx, "")
	if err != nil {
		return err
	}
	at, root := v.contentPath(), header.Pin.Cid.String()
	name, kind := cmp.Or(at[strings.LastIndex(at, "/")+1:], filename.Title(header.Pin.PinOptions), root), "file"
	switch format := api.ArchiveFormat(v.query.Get("format")); format {
	case "":
	case api.ArchiveTar, api.ArchiveCAR:
		kind = string(format)
		name = strings.TrimSuffix(name, "."+kind) + "." + kind
	default:
		return api.Errorf(api.CodeInvalid, "unknown format; use tar or car")
	}
	link := url.URL{Path: "/content/" + kind + "/ipfs/" + root + at}
	return v.sendFile(withParams(link.EscapedPath(), "namespace", v.namespace()), name)
}

// sendFile passes a response of the API to the browser as a file to save.
func (v *request) sendFile(link, saveAs string) error {
	header := http.Header{}
	for _, name := range []string{"Range", "If-Range"} { // lets the browser resume
		if value := v.r.Header.Get(name); value != "" {
			header.Set(name, value)
		}
	}
	response, err := v.call(v.r.Context(), v.r.Method, link, header)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for _, name := range []string{"Content-Length", "Content-Range", "Accept-Ranges", "Etag"} {
		if value := response.Header.Get(name); value != "" {
			v.w.Header().Set(name, value)
		}
	}
	setDownloadHeaders(v.w.Header(), saveAs)
	v.w.WriteHeader(response.StatusCode)
	if _, err := io.Copy(v.w, response.Body); err != nil {
		panic(http.ErrAbortHandler) // the file must not look complete
	}
	return nil
}
