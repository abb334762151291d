//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
)

// oneCID sends requests about one CID to all APIs of a peer.
type oneCID struct {
	peer      *testPeer
	content   string
	cid       api.Cid
	requestID string // of the last request to the Pinning Service API
}

func newOneCID(p *testPeer, content string) *oneCID {
	p.t.Helper()
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum([]byte(content))
	if err != nil {
		p.t.Fatal(err)
	}
	return &oneCID{peer: p, content: content, cid: api.NewCid(c), requestID: c.String()}
}

// apiAnswer is the response to a request.
type apiAnswer struct {
	status int
	body   string
	warned bool
}

// send makes the request "API METHOD PATH [BODY]". The body FILE uploads the content.
func (o *oneCID) send(line string) apiAnswer {
	t, ports := o.peer.t, o.peer.ports
	t.Helper()
	words := append(strings.Fields(strings.NewReplacer("CID", o.cid.String(), "REQUEST", o.requestID).Replace(line)), "")
	port := map[string]int{"rest": ports.rest, "proxy": ports.proxy, "pinsvc": ports.pinsvc, "gateway": ports.gateway}[words[0]]
	body, media := words[3], "application/x-ndjson"
	if body == "FILE" {
		media = "multipart/form-data; boundary=end"
		body = "--end\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + o.content + "\r\n--end--\r\n"
	}
	request, err := http.NewRequestWithContext(t.Context(), words[1], fmt.Sprintf("http://127.0.0.1:%d%s", port, words[2]), strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", media)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	var fields struct{ RequestID, Warning string }
	_ = json.Unmarshal(data, &fields) // other bodies have neither
	o.requestID = cmp.Or(fields.RequestID, o.requestID)
	warnings := fields.Warning + strings.Join(response.Header.Values("X-Cluster-Warning"), "")
	return apiAnswer{response.StatusCode, string(data), model.Excuses(warnings)}
}

// outcome sends a request, and describes its status and the pin afterwards.
func (o *oneCID) outcome(line string) (text string, warned bool) {
	answer := o.send(line)
	pin, err := o.peer.rest.Allocation(o.peer.t.Context(), o.cid)
	pin.Metadata = filename.Without(pin.Metadata) // the releases do not record it for these APIs
	return fmt.Sprintf("%d %s; %s", answer.status, api.CodeOf(err), pin.Query().Encode()), answer.warned
}

const (
	restAdd       = "rest POST /add?cid-version=1 FILE"
	pinsvcCreate  = `pinsvc POST /pins {"cid":"CID"}`
	pinsvcReplace = `pinsvc POST /pins/REQUEST {"cid":"CID"}`
	pinsvcDelete  = "pinsvc DELETE /pins/REQUEST"
)

// mixedScripts returns sequences of requests that create, change and remove a pin through different APIs.
func mixedScripts() (scripts [][]string) {
	const expiry = "expire-at=2100-01-01T00:00:00Z"
	create := []string{restAdd, pinsvcCreate, "rest POST /pins/CID?protect=true", "rest POST /pins/CID?replication=1",
		"rest POST /pins/CID?name=a&meta-b=c", `pinsvc POST /pins {"cid":"CID","name":"d"}`}
	change := append(slices.Clone(create), "rest POST /pins/CID?"+expiry, "rest POST /pins/CID?mode=direct",
		"rest POST /pins/CID?mode=direct&force=true", "rest POST /pins/CID?priority=low", "rest POST /pins/CID?max-size=1MB",
		`rest POST /pins {"cid":"CID","expire_at":"2100-01-01T00:00:00Z"}`, `rest POST /pins {"cid":"CID","replication_factor_max":1}`,
		"proxy POST /api/v0/pin/add?arg=CID", "proxy POST /api/v0/add?cid-version=1&replication=1 FILE",
		`pinsvc POST /pins {"cid":"CID","meta":{"holdfast-replication":"1"}}`, pinsvcReplace,
		"rest GET /pins/REQUEST", "rest GET /allocations/REQUEST")
	remove := []string{"rest DELETE /pins/REQUEST", "proxy POST /api/v0/pin/rm?arg=CID", "pinsvc DELETE /pins/CID"}
	for i, first := range create {
		for k, second := range change {
			scripts = append(scripts, []string{first, second, pinsvcDelete})
			if k < len(remove) {
				scripts = append(scripts, []string{first, second, remove[(i+k)%len(remove)]})
			}
		}
	}
	return scripts
}

// startReleases returns a peer each of the built releases since lastRelease and of this tree, which has the key "".
func startReleases(t *testing.T) map[string]*testPeer {
	peers := map[string]*testPeer{}
	for _, release := range append(builtSince(lastRelease), "") {
		peers[release] = newPeerOf(t, release, workDir(t), "peer")
		peers[release].start()
	}
	for _, p := range peers {
		p.waitReady(startTime)
	}
	return peers
}

// A request has the outcome that it had in both releases. Where they differ, it has that of the release
// with one pin per CID, or it keeps the pin as the later one does, with a warning. It also has the outcome
// that it had in shardsRelease. The exception is a protected pin, which keeps its copies and says so.
// The outcome in configRelease holds without that exception.
func TestReleaseMixedAPIs(t *testing.T) {
	t.Parallel()
	peers := startReleases(t)
	for i, script := range mixedScripts() {
		content := fmt.Sprint("content ", i)
		var older, newer *oneCID
		if peers[lastRelease] != nil && peers[claimsRelease] != nil {
			older, newer = newOneCID(peers[lastRelease], content), newOneCID(peers[claimsRelease], content)
		}
		current := newOneCID(peers[""], content)
		newest, configured := newOneCID(peers[shardsRelease], content), newOneCID(peers[configRelease], content)
		replaced := slices.Contains(script, pinsvcReplace) // the leader removes the old request at some time
		for k, line := range append([]string{"proxy POST /api/v0/block/put FILE"}, script...) {
			got, warned := current.outcome(line)
			third, _ := newest.outcome(line)
			if fourth, _ := configured.outcome(line); got != fourth && !replaced {
				t.Errorf("%s:\n%s: %s\nnow: %s", strings.Join(script[:k], "; "), configRelease, fourth, got)
			}
			if warned && strings.Contains(third, "protect=true") && strings.Replace(third, "replication-max=1", "replication-max=2", 1) == got && got != third {
				break
			}
			if got != third && !replaced {
				t.Errorf("%s:\n%s: %s\nnow: %s", strings.Join(script[:k], "; "), shardsRelease, third, got)
			}
			if older == nil {
				continue
			}
			first, _ := older.outcome(line)
			second, _ := newer.outcome(line)
			if got == first {
				continue
			}
			if status, _, _ := strings.Cut(second, ";"); !warned || !replaced && (first == second || !strings.HasPrefix(got, status+";")) {
				t.Errorf("%s:\n%s: %s\n%s: %s\nnow: %s (warning: %t)", strings.Join(script[:k], "; "), lastRelease, first, claimsRelease, second, got, warned)
			}
			break
		}
	}
}
