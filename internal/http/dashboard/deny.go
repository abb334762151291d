package dashboard

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

type denylistData struct {
	Rows  []api.DenyRule
	Pager pager
}

func (v *request) denylist() error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, v.client.DenyRules(ctx))
	if err != nil {
		return err
	}
	return render(v, view{Template: "denylist", Title: "Denylist", Section: "denylist", Address: "/ui/denylist"}, denylistData{rows, links})
}

func takedownURL(c api.Cid) string { return "/ui/denylist/" + c.String() }

// findTakedown opens the page of the CID in the form.
func (v *request) findTakedown() error {
	if err := v.permit(api.ScopeAdmin); err != nil {
		return err
	}
	c, err := reported.Cid(v.field("cid"))
	if err != nil {
		return err
	}
	return v.redirect(takedownURL(c), "")
}

type takedownData struct {
	api.Claimants
	Rows  []api.Claimant
	Pager pager
}

func (v *request) takedown() error {
	ctx, cancel := v.context()
	defer cancel()
	c, err := v.cid()
	if err != nil {
		return err
	}
	found, err := v.client.Claimants(ctx, c)
	rows, links, err := numberedPage(v, operation.Items(found.Claims, err))
	if err != nil {
		return err
	}
	data := takedownData{found, rows, links}
	return render(v, view{Template: "takedown", Title: "Takedown", Section: "denylist", Address: takedownURL(c)}, data)
}

func (v *request) deny() error {
	return v.changeTakedown("deny", func(ctx context.Context, c api.Cid) error {
		_, err := v.client.Deny(ctx, c, v.field("reason"))
		return err
	})
}

func (v *request) removeDenyRule() error {
	return v.changeTakedown("deny-remove", v.client.RemoveDenyRule)
}

func (v *request) removeClaims() error {
	return v.changeTakedown("deny-unpin", func(ctx context.Context, c api.Cid) error {
		_, err := v.client.RemoveClaims(ctx, c)
		return err
	})
}

func (v *request) changeTakedown(notice string, change func(context.Context, api.Cid) error) error {
	ctx, cancel := v.context()
	defer cancel()
	c, err := v.cid()
	if err == nil {
		err = change(ctx, c)
	}
	if err != nil {
		return err
	}
	return v.redirect(takedownURL(c), notice)
}

// denyRule returns the rule for a CID, if there is one and the caller may see it. A page can do without it.
func (v *request) denyRule(ctx context.Context, c api.Cid) *api.DenyRule {
	if !v.may(api.ScopeAdmin) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	found, _ := v.client.Claimants(ctx, c)
	return found.Rule
}
