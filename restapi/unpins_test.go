package restapi_test

import (
	"encoding/json"
	"iter"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// A refused unpin returns the token that confirms it.
func TestUnconfirmedUnpin(t *testing.T) {
	service := &fake.Service{OnUnpin: func(r api.UnpinRequest) (api.PinResult, error) {
		if r.Confirm != "abc" {
			return api.PinResult{}, &api.Error{Code: api.CodeUnconfirmed, Message: "many pins went", Confirm: "abc"}
		}
		return api.PinResult{Pin: api.Pin{Cid: r.Cid}}, nil
	}}
	resp, body := ask(t, service, "DELETE", "/pins/"+cidA.String(), "", "")
	var refusal struct{ Confirm, Reason string }
	if err := json.Unmarshal([]byte(body), &refusal); err != nil || resp.StatusCode != 428 || refusal.Confirm != "abc" || refusal.Reason != "unconfirmed" {
		t.Errorf("%s %s", resp.Status, body)
	}
	if resp, body := ask(t, service, "DELETE", "/pins/"+cidA.String()+"?confirm="+refusal.Confirm, "", ""); resp.StatusCode != 200 {
		t.Errorf("with the token: %s %s", resp.Status, body)
	}
}

// A dry run calls only PreviewUnpins.
func TestDryRun(t *testing.T) {
	var seen []api.BulkLine
	service := &fake.Service{
		OnResolve: func(api.Path) (api.Cid, error) { return cidB, nil },
		OnPreviewUnpins: func(lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
			return func(yield func(api.UnpinPreview) bool) {
				for line := range lines {
					seen = append(seen, line)
					if !yield(api.UnpinPreview{Line: line.Line, Cid: line.Cid, Err: line.Err, Pin: api.Pin{Cid: line.Cid}, Protected: true}) {
						return
					}
				}
			}
		}}
	if resp, body := ask(t, service, "DELETE", "/pins/"+cidA.String()+"?dry-run=true", "", ""); resp.StatusCode != 200 || !strings.Contains(body, `"protected":true,"last_copy":null`) {
		t.Errorf("%s %s", resp.Status, body)
	}
	seen = nil
	lines := `{"unpin":"` + cidA.String() + `"}` + "\n" + `{"unpin":"/ipns/example.com"}` + "\n" + `{"cid":"` + cidA.String() + `"}` + "\n"
	resp, body := ask(t, service, "POST", "/pins?dry-run=true", "application/x-ndjson", lines)
	answers := strings.Split(strings.TrimSpace(body), "\n")
	if resp.StatusCode != 200 || len(answers) != 3 || !strings.HasPrefix(answers[2], `{"error":{"code":400`) {
		t.Errorf("%s %s", resp.Status, body)
	}
	if len(seen) != 3 || !seen[1].Cid.Equals(cidB.Cid) || seen[2].Err == nil {
		t.Errorf("asked about %+v", seen)
	}
}
