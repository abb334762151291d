package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// BulkResult is the result of one line of a bulk write.
type BulkResult struct {
	Line int
	Err  *api.Error // nil if the line succeeded
	// JSON is the stored pin (for an unpin, the removed pin), or the error with its line number. It is
	// valid only until the next result.
	JSON []byte
}

// Pin decodes the pin of a successful line.
func (r BulkResult) Pin() (api.Pin, error) {
	var pin api.Pin
	err := json.Unmarshal(r.JSON, &pin)
	return pin, err
}

// Warning returns what a successful line did not achieve, or ""; see api.PinResult.
func (r BulkResult) Warning() string {
	var line struct {
		Warning string `json:"warning"`
	}
	if bytes.Contains(r.JSON, []byte(`"warning":`)) {
		_ = json.Unmarshal(r.JSON, &line) // Pin reports a malformed line
	}
	return line.Warning
}

// Preview decodes a successful result of PreviewUnpins.
func (r BulkResult) Preview() (api.UnpinPreview, error) {
	var preview api.UnpinPreview
	err := json.Unmarshal(r.JSON, &preview)
	return preview, err
}

// Bulk streams lines to the cluster and yields one result for each, in order. A failed line does
// not stop the others. A line without a number follows the previous one, and gaps in the numbers
// are sent as blank lines. The numbers and key make the write idempotent; an empty key is replaced
// by a random one.
//
// If a connection fails, the lines without a result are resent to the next peer with the same
// request IDs. A final error means that no peer was reachable for some time, or that a peer
// rejected the entire request; lines that have a result are done.
//
// lines is read in a separate goroutine, which exits when ctx is cancelled or the iteration ends,
// once lines has produced its next value or returned.
func (c *Client) Bulk(ctx context.Context, lines iter.Seq[api.BulkLine], key string) iter.Seq2[BulkResult, error] {
	return c.bulk(ctx, lines, key, false)
}

// PreviewUnpins is a dry run of Bulk for unpin lines. Decode its results with BulkResult.Preview.
func (c *Client) PreviewUnpins(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq2[BulkResult, error] {
	return c.bulk(ctx, lines, "", true)
}

func (c *Client) bulk(ctx context.Context, lines iter.Seq[api.BulkLine], key string, dry bool) iter.Seq2[BulkResult, error] {
	return func(yield func(BulkResult, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if key == "" {
			key = rand.Text()
		}
		b := &bulkWrite{client: c, key: key, dry: dry, window: newBulkWindow(), yield: yield}
		defer context.AfterFunc(ctx, b.window.stop)()
		defer b.window.stop()
		go b.window.fill(lines)
		if err := b.run(ctx); err != nil && !errors.Is(err, errStopped) {
			yield(BulkResult{}, err)
		}
	}
}

// bulkWrite is the state of one Bulk call.
type bulkWrite struct {
	client *Client
	key    string
	dry    bool // dry run
	window *bulkWindow
	yield  func(BulkResult, error) bool
	done   uint64 // results yielded
	limit  int    // bytes per request, once a proxy has refused more; otherwise 0
}

// bulkPatience is how long a request stays open for more lines while it has no response. Behind most
// proxies the results come only after the last line.
const bulkPatience = 250 * time.Millisecond

// run sends lines, reconnecting as needed, until each has a result.
func (b *bulkWrite) run(ctx context.Context) error {
	policy := b.client.retry
	at := int(b.client.last.Load())
	delay := backoff.New(policy.initialBackoff, policy.maxBackoff)
	for attempt, since := 1, time.Now(); b.window.waitPending(); attempt++ {
		before := b.done
		target := b.client.targets[at%len(b.client.targets)]
		err := b.session(ctx, target)
		switch {
		case err == nil || errors.Is(err, errStopped):
			b.client.last.Store(int32(at % len(b.client.targets)))
			if err != nil {
				return err
			}
			attempt, since = 0, time.Now()
			continue
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !isRetryable(api.CodeOf(err)):
			return err
		}
		if b.done > before {
			attempt, since = 1, time.Now()
			delay.Reset()
		}
		at++
		if attempt >= policy.attempts*len(b.client.targets) || time.Since(since) >= policy.maxElapsed {
			return err
		}
		if !delay.Wait(ctx) {
			return context.Cause(ctx)
		}
	}
	return context.Cause(ctx)
}

// session sends the pending lines to one peer and yields its results.
func (b *bulkWrite) session(ctx context.Context, t target) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body, first := b.window.open(b.limit)
	defer body.Close()
	query := ops.BulkParams.Values(ops.BulkRequest{FirstLine: first, DryRun: b.dry})
	k := call{method: http.MethodPost, path: "/pins", query: query,
		upload: &upload{r: body}, contentType: "application/x-ndjson"}
	unanswered := time.AfterFunc(bulkPatience, body.endSoon)
	resp, _, err := b.client.try(ctx, t, k, b.key)
	unanswered.Stop()
	var apiErr *api.Error
	switch sent, _ := body.progress(); {
	case api.CodeOf(err) == api.CodeTooLarge && sent > minRequestBytes && (b.limit == 0 || b.limit > minRequestBytes):
		b.limit = min(sent, cmp.Or(b.limit, sent)) / 2
		return nil
	case errors.As(err, &apiErr):
		return apiErr
	case err != nil:
		return api.Errorf(api.CodeUnavailable, "POST %s/pins: %w", t.base, explainTransportError(err))
	}
	defer resp.Body.Close()
	in := bufio.NewReaderSize(resp.Body, 64<<10)
	for {
		line, err := readLine(in)
		if errors.Is(err, io.EOF) && len(line) == 0 {
			return b.checkEnd(body, checkTrailers(k, resp))
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return responseError(ctx, k, err)
		}
		if ended, end := parseEndMark(line); ended {
			return b.checkEnd(body, end)
		}
		if err := b.handleResult(line); err != nil {
			return err
		}
	}
}

// readLine returns the next line, which is valid until the next call.
func readLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		long := bytes.Clone(line)
		line, err = in.ReadBytes('\n')
		line = append(long, line...)
	}
	return bytes.TrimSpace(line), err
}

// checkEnd is called when a response ends with err. It returns nil only if every line of body has a result.
func (b *bulkWrite) checkEnd(body *bulkBody, err error) error {
	if err != nil {
		if api.CodeOf(err) == api.CodeUnknownOutcome {
			err = api.Errorf(api.CodeUnavailable, "%w", err) // the pending lines will be resent
		}
		return err
	}
	if _, answered := body.progress(); !answered && b.window.waitPending() {
		return api.Errorf(api.CodeUnavailable, "the peer ended the response before all lines had a result")
	}
	return nil
}

// handleResult yields the result of the oldest pending line. For a retryable failure it returns the
// error instead, and the line stays pending.
func (b *bulkWrite) handleResult(data []byte) error {
	sent, ok := b.window.oldest()
	if !ok {
		return api.Errorf(api.CodeInternal, "the peer returned more results than lines were sent")
	}
	result := BulkResult{Line: sent.number, JSON: data}
	if bytes.HasPrefix(data, []byte(`{"error":`)) {
		var body struct {
			Error errorBody `json:"error"`
		}
		if err := json.Unmarshal(data, &body); err != nil {
			return api.Errorf(api.CodeInternal, "decode the result of line %d: %w", sent.number, err)
		}
		result.Err = body.Error.apiError()
		if isRetryable(result.Err.Code) {
			return result.Err
		}
	}
	if sent.err != nil {
		result.Err = sent.err
	}
	b.window.acknowledge()
	b.done++
	if !b.yield(result, nil) {
		return errStopped
	}
	return nil
}
