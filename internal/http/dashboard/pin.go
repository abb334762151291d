package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// pinHeader is what the tabs of a pin's page have in common.
type pinHeader struct {
	Pin       api.Pin
	Namespace string
	Tab       string // as in pinURL
}

func (h pinHeader) URL(tab string) string { return pinURL(h.Pin.Cid, h.Namespace, tab) }

func (h pinHeader) view(template string) view {
	return view{Template: template, Title: cmp.Or(clip(filename.Title(h.Pin.PinOptions)), shorten(h.Pin.Cid.String())), Section: "pins", Address: h.URL(h.Tab)}
}

// cid returns the CID in the URL. It refuses a requestid, because the pages act on all requests for a CID.
func (v *request) cid() (api.Cid, error) { return api.DecodeCid(v.r.PathValue("cid")) }

// findPin returns the pin that the URL names.
func (v *request) findPin(ctx context.Context, tab string) (pinHeader, error) {
	c, err := v.cid()
	if err != nil {
		return pinHeader{}, err
	}
	pin, err := v.in().Allocation(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound {
		err = api.Errorf(api.CodeNotFound, "%s is not pinned in the namespace %s; %s", c, v.namespace(),
			cmp.Or(cidform.Hint(ctx, v.in(), c), "the audit log shows whether it was unpinned"))
	}
	return pinHeader{pin, v.namespace(), tab}, err
}

type pinStatusData struct {
	pinHeader
	pinSummary
	Summary         string
	Holding, Others []api.PeerReason
	Denied          *api.DenyRule // only for administrators
	SharedWith      []string      // other namespaces that pin the CID
}

func (v *request) pinStatus() error {
	ctx, cancel := v.context()
	defer cancel()
	header, err := v.findPin(ctx, "")
	if err != nil {
		return err
	}
	explanation, err := v.in().Explain(ctx, header.Pin.Cid)
	if err != nil {
		return err
	}
	data, info := pinStatusData{pinHeader: header, Summary: explanation.Summary, SharedWith: explanation.OtherNamespaces}, explanation.Pin.GlobalInfo()
	for _, p := range explanation.Peers {
		if p.Allocated {
			data.Holding, info.PeerMap[p.Peer.String()] = append(data.Holding, p), p.Status
		} else {
			data.Others = append(data.Others, p)
		}
	}
	if sharding := explanation.Pin.Sharding; sharding != nil {
		info.Sharding = &api.ShardStatus{Sharding: *sharding}
	}
	data.pinSummary = summarize(info, time.Now())
	data.Denied = v.denyRule(ctx, header.Pin.Cid)
	how := header.view("pin")
	how.Live = true
	return render(v, how, data)
}

func (v *request) retry() error {
	ctx, cancel := v.context()
	defer cancel()
	c, err := v.cid()
	if err == nil {
		_, err = v.in().Recover(ctx, c, false)
	}
	if err != nil {
		return err
	}
	return v.redirect(pinURL(c, v.namespace(), ""), "retry")
}

type unpinData struct {
	pinHeader
	Protected       bool
	KeptBy          *api.Cid
	Last, Unchecked bool     // the content loses its last copy; that could not be checked
	SharedWith      []string // other namespaces that pin the CID
	HasTrash        bool
}

func (v *request) unpinPreview() error {
	ctx, cancel := v.context()
	defer cancel()
	c, err := v.cid()
	if err != nil {
		return err
	}
	response, err := v.call(ctx, http.MethodDelete, withParams("/pins/"+c.String(), "dry-run", "true", "namespace", v.namespace()), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var p api.UnpinPreview
	if err := json.NewDecoder(response.Body).Decode(&p); err != nil {
		return err
	}
	namespace, _ := v.client.Namespace(ctx, v.namespace()) // without it, the page warns of a permanent loss
	data := unpinData{pinHeader{p.Pin, v.namespace(), "/unpin"}, p.Protected, p.KeptBy, p.LastCopy != nil && *p.LastCopy, p.LastCopy == nil, p.OtherNamespaces,
		namespace.Trash.RetentionSeconds > 0}
	return render(v, data.view("unpin"), data)
}

func (v *request) unpin() error {
	ctx, cancel := v.context()
	defer cancel()
	c, err := v.cid()
	if err == nil {
		_, err = v.in().UnpinPath(ctx, c.String(), client.UnpinOptions{Force: v.field("force") != "", Confirm: v.field("confirm")})
	}
	if err != nil {
		return err
	}
	return v.redirect(withParams("/ui/pins", "namespace", v.query.Get("namespace")), "unpin")
}

func (v *request) newPinPage() error {
	ctx, cancel := v.context()
	defer cancel()
	if err := v.permit(api.ScopePin); err != nil {
		return err
	}
	return render(v, view{Template: "newpin", Title: "Pin a CID", Section: "pins", Address: "/ui/pins/new"},
		v.chooseNamespace(ctx, cmp.Or(v.field("namespace"), v.namespace()), false))
}

func (v *request) newPin() error {
	ctx, cancel := v.context()
	defer cancel()
	options, err := readPinOptions(v.r.PostForm, v.Wall())
	if err != nil {
		return err
	}
	namespace := cmp.Or(v.field("namespace"), v.namespace())
	result, err := v.client.In(namespace).PinPath(ctx, v.field("path"), options, false)
	if err != nil {
		return err
	}
	if !v.may(api.ScopeRead) {
		return v.redirect("/ui/pins/new", "pin")
	}
	return v.redirect(pinURL(result.Pin.Cid, namespace, ""), "pin")
}

// readPinOptions reads the fields of the template "pin-options", which have the names of the API's parameters.
func readPinOptions(fields url.Values, now time.Time) (api.PinOptions, error) {
	params := url.Values{}
	for _, name := range []string{"name", "replication-min", "replication-max", "expire-in"} {
		if text := strings.TrimSpace(fields.Get(name)); text != "" {
			params.Set(name, text)
		}
	}
	for line := range strings.Lines(fields.Get("metadata")) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		switch {
		case !ok && key == "":
		case !ok || key == "":
			return api.PinOptions{}, api.Errorf(api.CodeInvalid, "each line of metadata must have the form KEY=VALUE, unlike %q", clip(strings.TrimSpace(line)))
		default:
			params.Add("meta-"+key, value)
		}
	}
	return api.ReadPinOptions(params, now)
}
