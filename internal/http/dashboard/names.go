package dashboard

import (
	"cmp"
	"net/url"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

type namesData struct {
	Rows           []api.OwnedName
	Pager          pager
	Filter, Target namespaceChoice // of the list, and of a new name
	MayChange      bool
}

func (v *request) ownedNames() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	data := namesData{MayChange: v.may(api.ScopeName)}
	if data.Rows, data.Pager, err = numberedPage(v, v.client.In(v.namespaceOrAll()).OwnedNames(ctx)); err != nil {
		return err
	}
	data.Filter = v.chooseNamespace(ctx, v.namespaceOrAll(), true)
	data.Target = data.Filter
	data.Target.All, data.Target.Selected = false, cmp.Or(v.field("namespace"), v.namespace())
	return render(v, view{Template: "names", Title: "Names", Section: "names", Address: "/ui/names"}, data)
}

func nameURL(name api.OwnedName) string {
	return withParams("/ui/names/"+name.Label, "namespace", name.Namespace)
}

func (v *request) createOwnedName() error {
	ctx, cancel := v.context()
	defer cancel()
	name, err := v.client.In(cmp.Or(v.field("namespace"), v.caller.In())).CreateOwnedName(ctx, v.field("label"))
	if err != nil {
		return err
	}
	return v.redirect(nameURL(name), "name-create")
}

type nameData struct {
	api.OwnedName
	MayChange bool
	Previous  string // the target, escaped so that a form returns it unchanged
}

func (v *request) ownedName() error {
	ctx, cancel := v.context()
	defer cancel()
	name, err := v.in().OwnedName(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	return render(v, view{Template: "name", Title: clip(name.Label), Section: "names", Address: nameURL(name)},
		nameData{name, v.may(api.ScopeName) && name.Manager == "", url.PathEscape(string(cmp.Or(name.Path, api.NoPath)))})
}

// publishOwnedName fails if the target has changed since the page was shown.
func (v *request) publishOwnedName() error {
	ctx, cancel := v.context()
	defer cancel()
	previous, err := url.PathUnescape(v.field("previous"))
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the form is invalid; reload the page")
	}
	name, err := v.in().PublishOwnedName(ctx, api.NamePublish{Label: v.r.PathValue("name"), Previous: api.Path(previous),
		NameTarget: api.NameTarget{Path: api.Path(v.field("path"))}})
	if err != nil {
		return err
	}
	return v.redirect(nameURL(name), "name-publish")
}

func (v *request) removeOwnedName() error {
	ctx, cancel := v.context()
	defer cancel()
	if err := v.in().RemoveOwnedName(ctx, v.r.PathValue("name")); err != nil {
		return err
	}
	return v.redirect("/ui/names", "name-remove")
}

type adoptKeyData struct {
	Peers  []peerRow
	Target namespaceChoice
}

func (v *request) adoptKeyPage() error {
	if err := v.permit(api.ScopeAdmin); err != nil {
		return err
	}
	ctx, cancel := v.context()
	defer cancel()
	peers, err := v.listPeers(ctx)
	if err != nil {
		return err
	}
	return render(v, view{Template: "adopt-key", Title: "Adopt a node key", Section: "names", Address: "/ui/adopt-key"},
		adoptKeyData{peers, v.chooseNamespace(ctx, cmp.Or(v.field("namespace"), v.namespace()), false)})
}

func (v *request) adoptKey() error {
	ctx, cancel := v.context()
	defer cancel()
	id, err := peer.Decode(v.field("peer"))
	if err != nil {
		return api.Errorf(api.CodeInvalid, "choose the peer whose IPFS node has the key")
	}
	name, err := v.client.In(cmp.Or(v.field("namespace"), v.caller.In())).AdoptName(ctx,
		api.NameAdoption{Peer: id, Key: v.field("key"), Label: cmp.Or(v.field("label"), v.field("key"))})
	if err != nil {
		return err
	}
	return v.redirect(nameURL(name), "name-adopt")
}
