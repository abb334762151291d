package dashboard

import "github.com/holdfast-ipfs/holdfast/api"

// drainData is the preview of a drain, or its warnings once it has begun.
type drainData struct {
	Peer     peerRow
	Pins     uint64
	Targets  []peerRow // the peers that can take pins
	Free     uint64    // on Targets
	Warnings []string
}

func (v *request) drainPreview() error { return v.showDrain(nil) }

func (v *request) showDrain(warnings []string) error {
	ctx, cancel := v.context()
	defer cancel()
	p, others, err := v.findPeer(ctx)
	if err != nil {
		return err
	}
	data := drainData{Peer: p, Warnings: warnings}
	if data.Pins, err = v.countPinsOf(ctx, p); err != nil {
		return err
	}
	for _, other := range others {
		if other.State == api.PeerUp && other.DrainPinsLeft == nil {
			data.Targets, data.Free = append(data.Targets, other), data.Free+other.Capacity-other.Used
		}
	}
	return render(v, view{Template: "drain", Title: "Drain " + clip(p.Name), Section: "peers", Address: p.URL()}, data)
}

func (v *request) drain() error {
	ctx, cancel := v.context()
	defer cancel()
	id, err := api.DecodePeer(v.r.PathValue("peer"))
	if err != nil {
		return api.Errorf(api.CodeInvalid, "invalid peer ID: %w", err)
	}
	stop := v.field("action") == "cancel"
	progress, err := v.client.Drain(ctx, api.DrainRequest{Peer: id, Begin: !stop, Cancel: stop})
	switch {
	case err != nil:
		return err
	case stop:
		return v.redirect("/ui/peers/"+id.String(), "drain-cancel")
	case len(progress.Warnings) > 0: // only this response has them
		return v.showDrain(progress.Warnings)
	}
	return v.redirect("/ui/peers/"+id.String(), "drain")
}
