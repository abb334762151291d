package model

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// uploadKinds are the steps that send content.
func uploadKinds() []kind {
	isFile := func(r *run, s Step) bool { return r.pool[s.Item].file != nil }
	isAllowed := func(r *run, s Step) bool { return !r.isDenied(r.pool[s.Item].blocks) }
	return []kind{
		{name: "add", weight: 6, routes: []string{"POST /add"}, draw: drawAdd, perform: (*run).add},
		{name: "upload by URL", feature: apis, weight: 1, routes: []string{"POST /upload-urls", "POST /upload/{secret}"},
			draw: generator.replication, possible: isFile, perform: (*run).uploadByURL},
		{name: "resumable upload", feature: apis, weight: 1, routes: []string{"POST /uploads", "PATCH /uploads/{id}"},
			draw: drawAdd, possible: isFile, perform: (*run).resumableUpload},
		{name: "ipfs add", feature: apis, weight: 1, routes: []string{"proxy POST /api/v0/add"},
			possible: func(r *run, s Step) bool { return isFile(r, s) && isAllowed(r, s) }, perform: (*run).proxyAdd},
		{name: "ipfs dag import", feature: apis, weight: 1, routes: []string{"proxy POST /api/v0/dag/import"},
			possible: isAllowed, perform: (*run).proxyImport},
		twoRecordsKind(),
	}
}

func drawAdd(g generator, s *Step) {
	g.options(s)
	s.Force = false
	if g.crossesZones(s.Kind) && g.chance(40) { // two copies may be in one far zone
		s.Form, s.Min, s.Max = "", oneOf(g.rng, 1, 2, minPeers), oneOf(g.rng, g.Zones+1, 4)
	}
	if code := s.code(); code != "" && g.exists(func(id claimID, c claim) bool {
		return pinsOf(s.Namespace, s.Item)(id, c) && c.needs > code.Copies() && g.lacksPeersFor(c.forms)
	}) {
		s.Form = "" // neither its stripes nor the present ones could reach the pin's minimum (INV-COPIES)
	}
}

// prepareAdd returns the parameters that give a file the CID of its item.
func (r *run) prepareAdd(s Step) (api.AddParams, *request) {
	params := api.NewAddParams()
	options, req := r.prepare(s)
	params.PinOptions, params.Chunker = options, fmt.Sprint("size-", r.ChunkBytes)
	params.CidVersion = int(r.pool[s.Item].cid().Version())
	params.RawLeaves, req.merges = params.CidVersion == 1, true
	return params, &req
}

// skipTime is how long after a fault a peer may not be asked, so that its copy is not counted: a call times out,
// and the peer is then skipped for 15 s.
const skipTime = 30 * time.Second

// accept checks the answer to an upload, and notes the copies that it reports.
func (r *run) accept(req *request, root api.AddedOutput, err error) error {
	if err != nil {
		return err
	}
	if want := r.pool[req.item].cid(); root.Cid != want || root.Missing != nil {
		r.fail(WrongBytes, req.claimID, "the upload of %s was answered with %+v", want, root)
	}
	r.notef("  %d copies", root.Copies)
	req.warned = r.warns(root.Warning)
	needed := r.step.Min
	if r.pinsEverywhere(req.namespace, req.item) && (!req.mayUnpin || r.claims[req.claimID].protected) { // it stays on every peer, and waits for two
		needed = min(needed, defaultCopies)
	}
	if r.began.Sub(r.healed) > skipTime && !r.exists(func(id claimID, _ claim) bool { return id.item == req.item }) { // INV-COPIES
		needed = max(needed, 2)
	}
	if req.stores = max(root.Copies, 1); req.calm && root.Copies < min(needed, req.want.copies) {
		r.fail(Unrepaired, req.claimID, "%s was acknowledged with only %d copies", req.claimID, root.Copies)
	}
	return nil
}

// prepareUpload is prepareAdd for any item, which it returns as a file or a CAR.
func (r *run) prepareUpload(s Step) ([]byte, api.AddParams, *request) {
	params, req := r.prepareAdd(s)
	content := r.pool[s.Item].file
	if content == nil || r.rng.IntN(4) == 0 {
		format := api.NewAddParams()
		format.PinOptions, format.Format = params.PinOptions, "car"
		content, params = CAR(r.pool[s.Item].blocks), format
	}
	return content, params, req
}

func (r *run) add(s Step) {
	content, params, req := r.prepareUpload(s)
	r.writeClaim(req, func(ctx context.Context) error {
		var root api.AddedOutput
		body, contentType := form(content)
		err := r.rest(s).Add(ctx, body, contentType, params, func(out api.AddedOutput) error { root = out; return nil })
		return r.accept(req, root, err)
	})
}

func (r *run) uploadByURL(s Step) {
	params, req := r.prepareAdd(s)
	req.mayUnpin = false // the URL is a token of its own
	r.writeClaim(req, func(ctx context.Context) error {
		link, err := r.rest(s).CreateUploadURL(ctx, params, time.Hour)
		if err != nil {
			return err
		}
		root, err := r.rest(s).UploadTo(ctx, link.Path, "", bytes.NewReader(r.pool[s.Item].file))
		return r.accept(req, root, err)
	})
}

func (r *run) resumableUpload(s Step) {
	params, req := r.prepareAdd(s)
	file := r.pool[s.Item].file
	// Every attempt resumes the last upload. An abandoned one could pin its file during a later step.
	upload := client.Resumable{Content: bytes.NewReader(file), Size: int64(len(file))}
	upload.Created = func(ref client.UploadRef) error { upload.Upload = ref; return nil }
	r.writeClaim(req, func(ctx context.Context) error {
		root, err := r.rest(s).AddResumable(ctx, upload, params)
		return r.accept(req, root, err)
	})
}

func (r *run) proxyAdd(s Step) {
	params, req := r.prepareAdd(s)
	req.stores = 1 // the answer has no count
	query := url.Values{"chunker": {params.Chunker}, "cid-version": {fmt.Sprint(params.CidVersion)}}
	r.writeClaim(req, func(ctx context.Context) error {
		return ignore(r.ipfs(ctx, r.endpoint(), s, "add", query, r.pool[s.Item].file))
	})
}

func (r *run) proxyImport(s Step) {
	_, req := r.prepareAdd(s)
	req.stores = 1
	r.writeClaim(req, func(ctx context.Context) error {
		answer, err := r.ipfs(ctx, r.endpoint(), s, "dag/import", nil, CAR(r.pool[s.Item].blocks))
		if err == nil && !bytes.Contains(answer, []byte(`"PinErrorMsg":""`)) {
			return fmt.Errorf("the root was not pinned: %s", answer)
		}
		return err
	})
}
