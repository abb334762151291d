package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/textproto"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// maxUploadResults bounds the pins that the response to an upload lists.
const maxUploadResults = 100

type uploadData struct {
	Namespaces namespaceChoice
	Added      []uploadedPin
	Unlisted   uint64 // pins beyond maxUploadResults
	Parts      []uploadedPart
}

// uploadedPin is a pin that an upload made.
type uploadedPin struct {
	pinRow
	Warning string
}

// uploadedPart is a CAR that was stored, but is not complete content.
type uploadedPart struct{ Name, Warning string }

func (v *request) uploadPage() error { return v.showUpload(uploadData{}) }

func (v *request) showUpload(data uploadData) error {
	ctx, cancel := v.context()
	defer cancel()
	if err := v.permit(api.ScopeAdd); err != nil {
		return err
	}
	data.Namespaces = v.chooseNamespace(ctx, cmp.Or(v.field("namespace"), v.namespace()), false)
	return render(v, view{Template: "upload", Title: "Upload", Section: "upload", Address: "/ui/upload"}, data)
}

// upload streams the files of a form into the cluster, and lists the new pins. It stops at the first
// failure; the pins before it stay.
func (v *request) upload() error {
	if err := v.permit(api.ScopeAdd); err != nil {
		return err
	}
	var data uploadData
	if err := v.addFiles(&data); err != nil {
		v.problem = describeError(err)
	}
	v.deadline = time.Now().Add(pageTimeout)
	return v.showUpload(data)
}

// addFiles makes one pin of each top-level file or directory, or with the field "wrap" one of all.
func (v *request) addFiles(data *uploadData) error {
	v.r.Body = strictBody{v.r.Body}
	parts, err := v.r.MultipartReader()
	if err != nil {
		return api.Errorf(api.CodeInvalid, "an upload must be multipart/form-data: %w", err)
	}
	in := &uploadReader{parts: parts, fields: url.Values{}}
	v.r.PostForm = in.fields
	if err := in.advance(); err != nil {
		return err
	}
	if in.file == nil {
		return api.Errorf(api.CodeInvalid, "the upload is empty; choose files or a directory first")
	}
	namespace := cmp.Or(v.field("namespace"), v.namespace())
	for in.file != nil {
		params, err := in.addParams()
		if err != nil {
			return err
		}
		root, err := in.add(v.r.Context(), v.client.In(namespace), params)
		if err != nil {
			return err
		}
		if root.Missing != nil || !root.Cid.Defined() { // the next file may be the next part
			data.Parts = append(data.Parts[:min(len(data.Parts), maxUploadResults-1)], uploadedPart{params.Name, root.Warning})
			continue
		}
		if len(data.Added) == maxUploadResults {
			data.Unlisted++
			continue
		}
		data.Added = append(data.Added, uploadedPin{pinRow{Cid: root.Cid, Name: filename.Title(params.PinOptions), Namespace: namespace,
			pinSummary: pinSummary{Bytes: cmp.Or(root.Size, root.Bytes)}}, strings.TrimSpace(sentence(root.Warning) + " " + in.dotFiles.warning())})
	}
	return nil
}

// strictBody reports its end as an error. A complete form ends with a line before that, and
// mime/multipart would take an end inside a part's header for the end of the form.
type strictBody struct{ io.ReadCloser }

func (b strictBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// uploadReader reads the upload form: the options, and then one part for each file.
type uploadReader struct {
	parts      *multipart.Reader
	fields     url.Values
	fieldBytes int
	begun      bool            // a file has been read
	file       *multipart.Part // the next file; nil at the end
	path       string          // of file, relative to what the user chose
	dotFiles   dotFilter       // of the current pin
}

// advance reads up to the next file.
func (u *uploadReader) advance() (err error) {
	for u.file = nil; u.file == nil; {
		part, err := u.parts.NextPart()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid, "the upload is incomplete: %v; try again", err)
		}
		// Part.FileName would drop the directories.
		_, disposition, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if path, isFile := disposition["filename"]; !isFile {
			if err := u.readField(part); err != nil {
				return err
			}
		} else if path != "" { // an unused file input sends an empty name
			u.file, u.path, u.begun = part, path, true
		}
	}
	// The script escapes all of a path. Browsers escape only quotes and line breaks.
	if !u.fields.Has("escaped") {
		u.path = strings.NewReplacer("%22", `"`, "%0A", "\n", "%0D", "\r").Replace(u.path)
	} else if u.path, err = url.PathUnescape(u.path); err != nil {
		return api.Errorf(api.CodeInvalid, "invalid file name: %w", err)
	}
	return nil
}

func (u *uploadReader) readField(part *multipart.Part) error {
	value, err := io.ReadAll(io.LimitReader(part, maxFormBytes))
	u.fieldBytes += 1 + len(part.FormName()) + len(value)
	switch {
	case err != nil:
		return api.Errorf(api.CodeInvalid, "the upload is incomplete: %v; try again", err)
	case u.begun:
		return api.Errorf(api.CodeInvalid, "the options of an upload must come before its files")
	case u.fieldBytes > maxFormBytes:
		return api.Errorf(api.CodeTooLarge, "the options have more than %d bytes; shorten them", maxFormBytes)
	}
	u.fields.Set(part.FormName(), string(value))
	return nil
}

// root returns the top-level name of the next file.
func (u *uploadReader) root() string {
	name, _, _ := strings.Cut(u.path, "/")
	return name
}

// addParams returns the parameters for the pin that begins with the next file.
func (u *uploadReader) addParams() (params api.AddParams, err error) {
	params = api.NewAddParams()
	if params.PinOptions, err = readPinOptions(u.fields, time.Now()); err != nil {
		return params, err
	}
	if !params.ExpireAt.IsZero() {
		params.ExpireIn = time.Until(params.ExpireAt).Round(time.Second)
	}
	if params.Wrap = u.fields.Has("wrap"); params.Wrap {
		filename.Set(&params.PinOptions, filename.OfDirectory(u.root()))
		return params, nil
	}
	params.Name = cmp.Or(params.Name, u.root())
	if u.fields.Has("car") && u.path == u.root() && u.file.FormName() != directoryField && strings.HasSuffix(strings.ToLower(u.path), ".car") {
		params.Format, params.Partial = "car", u.fields.Has("partial")
	}
	return params, nil
}

// directoryField is the name of the parts with which the script sends empty directories.
const directoryField = "directory"

// add sends the files of one pin to the API and returns its root.
func (u *uploadReader) add(ctx context.Context, c *client.Client, params api.AddParams) (root api.AddedOutput, err error) {
	reader, writer := io.Pipe()
	body := multipart.NewWriter(writer)
	added := make(chan error, 1)
	go func() {
		err := c.Add(ctx, reader, body.FormDataContentType(), params, func(out api.AddedOutput) error { root = out; return nil })
		reader.Close()
		added <- err
	}()
	sendErr := u.send(body, params.Wrap)
	writer.CloseWithError(sendErr)
	if err = <-added; sendErr != nil && (err == nil || !errors.Is(sendErr, io.ErrClosedPipe)) {
		err = sendErr
	}
	return root, err
}

// send copies the files of one pin to body, in the format of POST /add.
func (u *uploadReader) send(body *multipart.Writer, all bool) error {
	u.dotFiles = dotFilter{included: strings.Split(u.fields.Get("dot-files"), ",")}
	for root, last := u.root(), ""; ; {
		single := u.path == root
		var err error
		if dir, leftOut := u.dotFiles.leavesOut(u.path); !leftOut {
			last, err = u.path, sendPart(body, u.path, u.file.FormName() == directoryField, u.file)
		} else if !strings.HasPrefix(last+"/", dir+"/") { // the directory may have no other entry
			last, err = dir, sendPart(body, dir, true, strings.NewReader(""))
		}
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = api.Errorf(api.CodeInvalid, "the upload of %q is incomplete; try again", clip(u.path))
		}
		if err == nil {
			err = u.advance()
		}
		if err != nil {
			return err
		}
		if u.file == nil || !all && (single || u.root() != root) {
			return body.Close()
		}
	}
}

func sendPart(body *multipart.Writer, path string, isDir bool, content io.Reader) error {
	header := textproto.MIMEHeader{"Content-Type": {"application/octet-stream"},
		"Content-Disposition": {fmt.Sprintf(`form-data; name="file"; filename="%s"`, url.QueryEscape(path))}}
	if isDir {
		header.Set("Content-Type", "application/x-directory")
	}
	part, err := body.CreatePart(header)
	if err == nil {
		_, err = io.Copy(part, content)
	}
	return err
}
