package peerfetch

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// MaxGatewayBlock is the size in bytes of the largest block, as in bitswap.
	MaxGatewayBlock = 2 << 20
	// connectTimeout limits a dial, a TLS handshake and the silence before a ping.
	connectTimeout = 15 * time.Second
	// startTime is how long a request without a response counts against requestsPerGateway. Gateways search
	// long for content that nobody has, and such pins must not hold up the others.
	startTime    = time.Second
	maxRedirects = 3
)

// The values of the parameter format.
const (
	formatRaw = "raw"
	formatCAR = "car"
)

// block downloads and verifies one block.
func (g *gateway) block(ctx context.Context, namespace string, c cid.Cid) (blocks.Block, error) {
	body, err := g.get(ctx, namespace, c, formatRaw)
	if err != nil {
		return nil, err
	}
	defer body.close()
	if body.response.ContentLength > MaxGatewayBlock {
		return nil, errLargeBlock
	}
	select {
	case g.bodies <- struct{}{}:
		defer func() { <-g.bodies }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	data := bytes.NewBuffer(make([]byte, 0, max(body.response.ContentLength, 0)+bytes.MinRead))
	if size, err := data.ReadFrom(io.LimitReader(body, MaxGatewayBlock+1)); err != nil {
		return nil, err
	} else if size > MaxGatewayBlock {
		return nil, errLargeBlock
	}
	if sum, err := c.Prefix().Sum(data.Bytes()); err != nil || !sum.Equals(c) {
		return nil, errWrongData
	}
	return blocks.NewBlockWithCid(data.Bytes(), c)
}

// get returns the body of a successful response. It waits as long as the gateway has asked any request to.
func (g *gateway) get(ctx context.Context, namespace string, c cid.Cid, format string) (*responseBody, error) {
	for {
		release, err := g.awaitTurn(ctx, namespace)
		if err != nil {
			return nil, err
		}
		body, err := g.send(ctx, c, format)
		if release(); err == nil {
			return body, nil
		}
		if failure := describe(err); failure.final {
			return nil, err
		} else if !failure.pauses {
			backoff.Sleep(ctx, time.Until(failure.until))
			return nil, err
		}
	}
}

// awaitTurn returns when a request may be sent. It fails at once for a gateway that has retired.
func (g *gateway) awaitTurn(ctx context.Context, namespace string) (release func(), err error) {
	own := g.startsOf(namespace)
	for ctx.Err() == nil {
		select {
		case own <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		select {
		case g.starts <- struct{}{}:
		case <-ctx.Done():
			<-own
			return nil, ctx.Err()
		}
		free := sync.OnceFunc(func() { <-g.starts; <-own })
		pause := g.paused()
		if pause == nil {
			late := time.AfterFunc(startTime, free)
			return func() { late.Stop(); free() }, nil
		}
		if free(); pause.final {
			return nil, pause
		}
		backoff.Sleep(ctx, time.Until(pause.until))
	}
	return nil, ctx.Err()
}

func (g *gateway) send(ctx context.Context, c cid.Cid, format string) (*responseBody, error) {
	at, accept := *g.base, "application/vnd.ipld."+format
	at.Path += c.String()
	at.RawQuery = strings.TrimSuffix("format="+format+"&"+at.RawQuery, "&")
	if format == formatCAR {
		accept += "; version=1; order=dfs; dups=n"
	}
	ctx, cancel := context.WithCancelCause(ctx)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	request.Header.Set("Accept", accept)
	request.Header.Set("User-Agent", "holdfast")
	if password, _ := at.User.Password(); at.User != nil { // as a header, it follows a redirect to a subdomain
		request.SetBasicAuth(at.User.Username(), password)
	}
	body := &responseBody{cancel: cancel, silence: time.AfterFunc(sourcegateway.Timeout, func() { cancel(errSilent) })}
	body.response, err = g.client.Do(request)
	if body.silence.Stop(); err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	if body.response.StatusCode == http.StatusOK {
		return body, nil
	}
	defer body.close()
	refused := refusal(body.response)
	if refused.pauses {
		g.pauseFor(refused)
	}
	body.silence.Reset(startTime)
	_, _ = io.CopyN(io.Discard, body.response.Body, 16<<10) // only so that the connection can be reused
	return nil, refused
}

// responseBody fails when the gateway is silent. The time between reads does not count.
type responseBody struct {
	response *http.Response
	cancel   context.CancelCauseFunc
	silence  *time.Timer
}

func (b *responseBody) Read(into []byte) (int, error) {
	b.silence.Reset(sourcegateway.Timeout)
	n, err := b.response.Body.Read(into)
	if !b.silence.Stop() {
		return n, errSilent
	}
	return n, err
}

func (b *responseBody) close() {
	b.silence.Stop()
	_ = b.response.Body.Close() // nothing was written
	b.cancel(nil)
}

// checkRedirect allows only other addresses of the same block on the same gateway: its path, and
// CID.ipfs.HOST. Customers choose the content, and content can define redirects.
func checkRedirect(next *http.Request, via []*http.Request) error {
	from, to := via[0].URL, next.URL
	prefix, wanted := path.Split(from.Path)
	name, ok := strings.CutPrefix(strings.TrimSuffix(to.Path, "/"), prefix)
	if !strings.EqualFold(to.Host, from.Host) {
		name, ok = strings.CutSuffix(strings.ToLower(to.Host), ".ipfs."+strings.ToLower(from.Host))
		ok = ok && strings.Trim(to.Path, "/") == ""
	}
	if !ok || to.Scheme != from.Scheme || len(via) > maxRedirects || !sameBlock(name, wanted) {
		return errRedirect
	}
	to.RawQuery = from.RawQuery
	next.Header.Del("Referer")
	return nil
}

func sameBlock(a, b string) bool {
	first, errA := cid.Decode(a)
	second, errB := cid.Decode(b)
	return errA == nil && errB == nil && dag.Key(first) == dag.Key(second)
}
