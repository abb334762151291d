package dashboard

import "github.com/holdfast-ipfs/holdfast/api"

type rebalanceData struct {
	api.Rebalance
	Pins uint64 // to move; 0 if unknown
}

// rebalancePreview shows the progress of a running rebalance, or else what one would move.
func (v *request) rebalancePreview() error {
	ctx, cancel := v.context()
	defer cancel()
	state, err := v.client.Rebalance(ctx, api.RebalanceRequest{})
	if err == nil && !state.Running {
		state, err = v.client.Rebalance(ctx, api.RebalanceRequest{Plan: true})
	}
	if err != nil {
		return err
	}
	data := rebalanceData{Rebalance: state}
	if state.PinsToMove != nil {
		data.Pins = *state.PinsToMove
	}
	return render(v, view{Template: "rebalance", Title: "Rebalance", Section: "peers", Live: state.Running, Address: "/ui/rebalance"}, data)
}

func (v *request) rebalance() error {
	ctx, cancel := v.context()
	defer cancel()
	order, notice := api.RebalanceRequest{Begin: true}, "rebalance"
	if v.field("action") == "cancel" {
		order, notice = api.RebalanceRequest{Cancel: true}, "rebalance-cancel"
	}
	if _, err := v.client.Rebalance(ctx, order); err != nil {
		return err
	}
	return v.redirect("/ui/peers", notice)
}
