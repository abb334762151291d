//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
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
	return apiAnswer{response.StatusCode, string(data), warnings != ""}
}

const (
	restAdd      = "rest POST /add?cid-version=1 FILE"
	pinsvcCreate = `pinsvc POST /pins {"cid":"CID"}`
	pinsvcDelete = "pinsvc DELETE /pins/REQUEST"
)
