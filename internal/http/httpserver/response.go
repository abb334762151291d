package httpserver

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// DenyREST writes err in the error format of the REST API.
func DenyREST(w http.ResponseWriter, err *api.Error) {
	status := err.Code.HTTPStatus()
	WriteJSON(w, status, map[string]any{"code": status, "message": err.Message, "reason": err.Code})
}

// DenyKubo writes err in the error format of the Kubo RPC API.
func DenyKubo(w http.ResponseWriter, err *api.Error) {
	WriteJSON(w, err.Code.HTTPStatus(), map[string]any{"Message": err.Message, "Code": 0, "Type": "error"})
}

// DenyPinning writes err in the error format of the Pinning Service API.
func DenyPinning(w http.ResponseWriter, err *api.Error) {
	reason := strings.ToUpper(string(err.Code))
	WriteJSON(w, err.Code.HTTPStatus(), map[string]any{"error": map[string]string{"reason": reason, "details": err.Message}})
}

// WriteJSON writes a JSON response with the given status.
func WriteJSON(w http.ResponseWriter, status int, body any) {
	data, err := json.Marshal(body)
	if err != nil {
		data = []byte("{}") // unreachable for the types that callers pass
	}
	data = append(data, '\n')
	w.Header().Set("Content-Type", "application/json")
	// Content-Length lets a client finish reading the response while it is still uploading.
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	_, _ = w.Write(data) // fails only if the client has disconnected
}

// rawResponse buffers a response for a connection that never reaches the HTTP server.
type rawResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (p *rawResponse) Header() http.Header         { return p.header }
func (p *rawResponse) WriteHeader(status int)      { p.status = status }
func (p *rawResponse) Write(b []byte) (int, error) { return p.body.Write(b) }

func (p *rawResponse) send(to io.Writer) error {
	resp := http.Response{StatusCode: p.status, ProtoMajor: 1, ProtoMinor: 1, Header: p.header,
		ContentLength: int64(p.body.Len()), Body: io.NopCloser(&p.body), Close: true}
	return resp.Write(to)
}
