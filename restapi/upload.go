package restapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/uploadform"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Uploads implements upload URLs and resumable uploads.
type Uploads interface {
	// CreateURL issues a single-use upload URL for the caller's namespace. It sets Path, but not URL.
	CreateURL(ctx context.Context, grant api.UploadGrant, expiry time.Duration) (api.UploadURL, error)
	// AddByURL consumes the single-use upload URL with this secret, adds r's body, and returns the root.
	AddByURL(r *http.Request, secret, filename string) (api.AddedOutput, error)
	// ServeResumable serves a request of the tus resumable upload protocol. id is empty for /uploads
	// itself. If it returns an error, it has written no status or body, so the caller can report it.
	ServeResumable(w http.ResponseWriter, r *http.Request, id string) error
}

// IsUploadURL reports whether r is for an upload URL. Such a request needs no credentials and may
// come from any origin, because its handler checks the secret in the path.
func IsUploadURL(r *http.Request) bool { return api.IsUploadURL(r.URL.Path) }

// overrideMethod applies X-HTTP-Method-Override to a request of the tus protocol, for clients that
// cannot send PATCH or DELETE. Other routes ignore it, so that it cannot bypass a proxy's rules.
func overrideMethod(r *http.Request) *http.Request {
	if r.URL.Path != "/uploads" && !strings.HasPrefix(r.URL.Path, "/uploads/") {
		return r
	}
	r = r.WithContext(r.Context())
	r.Method = cmp.Or(strings.ToUpper(r.Header.Get("X-HTTP-Method-Override")), r.Method)
	return r
}

// uploadAPI holds the handlers of the upload routes.
type uploadAPI struct {
	*responder
	uploads Uploads
	now     func() time.Time
}

// uploadOperations returns the upload routes, or none without Config.Uploads.
func (s *server) uploadOperations() []entry {
	if s.config.Uploads == nil {
		return nil
	}
	u := uploadAPI{s.responder, s.config.Uploads, s.now}
	addErrors := route.WithCodes(route.AllocateErrors, api.CodeNoSpace, api.CodeTooLarge)
	return append([]entry{
		op("POST", "/upload-urls", u.createURL, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true,
			Summary: "Creates a URL that adds content once, with the options given here and without other credentials. " +
				"`max-size` limits the bytes of file content. See [uploads](../guides/uploads.md).",
			Params: slices.Concat(ops.UploadExpiry.Docs(), ops.UploadParams.Docs()),
			Sets:   ops.PinOptions.Sets, Responses: []any{api.UploadURL{}},
			Errors: route.WithCodes(route.WriteErrors, api.CodeOverQuota, api.CodeUnsupported), Example: "max-size=10MiB&name=avatar"}),
		op("POST", api.UploadURLPrefix+"{secret}", u.addByURL, route.Route{
			Scope: route.Public, Audited: true,
			Summary: "Uses an upload URL, from any origin, and returns the root that was added. " +
				"A body of any other media type is the content of one file.",
			Params: ops.UploadName.Docs(),
			Body: &route.Body{Media: "multipart/form-data", Description: "one file, or several if the URL has `wrap-with-directory`",
				Example: "-F file=@hello.txt"},
			Responses: []any{api.AddedOutput{}}, Errors: addErrors}),
		op("OPTIONS", "/uploads", u.resumable, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true,
			Summary: "Lists the supported version and extensions of the [tus protocol](https://tus.io/protocols/resumable-upload) in headers."}),
		op("POST", "/uploads", u.createResumable, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true, ReadsBody: true,
			Summary: "Creates a resumable (tus) upload of `Upload-Length` bytes, and returns in `Location` its path, which every peer serves. " +
				"The parameters may also be keys of `Upload-Metadata`. See [uploads](../guides/uploads.md).",
			Params: slices.Concat(ops.UploadName.Docs(), ops.UploadParams.Docs()), Sets: ops.PinOptions.Sets,
			Status: http.StatusCreated, Errors: []api.Code{api.CodeOverQuota, api.CodeNoSpace}}),
		op("HEAD", "/uploads/{id}", u.resumable, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true,
			Summary: "Returns the `Upload-Offset` of a resumable upload and, once it is added, `X-Cluster-Cid`. " +
				"While the peer that stores an upload cannot be reached, requests about it get status 423 with the reason `unavailable`.",
			Status: http.StatusOK, Errors: []api.Code{api.CodeNotFound}}),
		op("PATCH", "/uploads/{id}", u.resumable, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true, ReadsBody: true,
			Summary: "Appends to a resumable upload at `Upload-Offset`. The last byte is acknowledged, with `X-Cluster-Cid`, " +
				"when the file is added; if the add fails, send that byte again.",
			Errors: route.WithCodes(addErrors, api.CodeNotFound)}),
		op("DELETE", "/uploads/{id}", u.resumable, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace, Audited: true,
			Summary: "Discards a resumable upload. If it was added, its pin stays.", Errors: []api.Code{api.CodeNotFound}}),
	}, s.uploadListOperations()...)
}

// ParseAddQuery parses the query string of POST /add, ignoring unknown parameters. Upload URLs and
// resumable uploads store their options in that form until the content arrives.
func ParseAddQuery(text string) (api.AddParams, error) { return ParseAddQueryAt(text, time.Now()) }

// ParseAddQueryAt is like ParseAddQuery, and reads the expiry relative to now.
func ParseAddQueryAt(text string, now time.Time) (api.AddParams, error) {
	values, err := url.ParseQuery(text)
	if err != nil {
		return api.AddParams{}, api.Errorf(api.CodeInvalid, "invalid query string: %w", err)
	}
	q := &query{values: values}
	params := q.addParams(now)
	return params, q.err
}

func (u uploadAPI) createURL(w http.ResponseWriter, r *http.Request, q *query) {
	expiry := read(q, ops.UploadExpiry, 0)
	grant := api.UploadGrant{MaxBytes: uint64(q.pinOptions(u.now()).MaxSize)}
	if q.err != nil {
		u.fail(w, r, q.err)
		return
	}
	for _, name := range []string{"expiry", "max-size", route.NamespaceParam} {
		q.values.Del(name)
	}
	ops.RequireCidProfile(q.values)
	grant.Query = q.values.Encode()
	route.Warn(w.Header(), ops.AddWarning(q.addParams(u.now()))) // CreateURL reports invalid parameters
	created, err := u.uploads.CreateURL(r.Context(), grant, expiry)
	created.URL = forwarded.BaseURL(r) + created.Path
	w.Header().Set("Cache-Control", "no-store")
	u.respond(w, r, created, err)
}

func (u uploadAPI) addByURL(w http.ResponseWriter, r *http.Request, q *query) {
	filename := read(q, ops.UploadName, "")
	if q.values.Del("filename"); q.err == nil && len(q.values) > 0 {
		q.err = api.Errorf(api.CodeInvalid, "an upload URL takes no parameter except filename; its options were fixed when it was created")
	}
	if q.err != nil {
		u.fail(w, r, q.err)
		return
	}
	form := uploadform.Watch(r)
	root, err := u.uploads.AddByURL(r, pathVar(r, "secret"), filename)
	route.Warn(w.Header(), ignored.Skipped(form.Fields()))
	u.respond(w, r, root, err)
}

func (u uploadAPI) createResumable(w http.ResponseWriter, r *http.Request, q *query) {
	if q.err != nil { // a misspelled parameter
		u.fail(w, r, q.err)
		return
	}
	u.resumable(w, r, q)
}

func (u uploadAPI) resumable(w http.ResponseWriter, r *http.Request, _ *query) {
	if err := u.uploads.ServeResumable(w, r, pathVar(r, "id")); err != nil {
		u.fail(w, r, err)
	}
}
