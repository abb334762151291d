package dashboard

import "github.com/holdfast-ipfs/holdfast/api"

type pinsetsData struct {
	Rows  []api.Publication
	Pager pager
}

func (v *request) pinsets() error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, v.client.In(v.namespaceOrAll()).Publications(ctx))
	if err != nil {
		return err
	}
	return render(v, view{Template: "pinsets", Title: "Published pinsets", Section: "names", Address: "/ui/pinsets"}, pinsetsData{rows, links})
}

func (v *request) rekeyPinset() error {
	ctx, cancel := v.context()
	defer cancel()
	if _, err := v.in().RekeyPinset(ctx); err != nil {
		return err
	}
	return v.redirect("/ui/pinsets", "pinset-rekey")
}
