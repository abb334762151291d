package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// maxUnstored is the number of pins that 'health check --stored' names.
const maxUnstored = 100

// trashBatch is the number of entries of a trash in one request for their copies.
const trashBatch = 1000

// storedReport is the result of 'health check --stored'.
type storedReport struct {
	Stored     bool          `json:"stored"`
	Namespaces int           `json:"namespaces"`
	Pins       int           `json:"pins"`
	Unstored   int           `json:"unstored"`
	First      []unstoredPin `json:"first_unstored,omitempty"`
	// FailedNodes names the peers whose IPFS node or its disk does not work. They still report their pins as pinned.
	FailedNodes []string `json:"failed_nodes,omitempty"`

	// peerDown means that a pin with one holder may get its second when a member returns, so it is not stored yet.
	peerDown bool
}

type unstoredPin struct {
	Cid       api.Cid `json:"cid"`
	Namespace string  `json:"namespace"`
	Name      string  `json:"name"`
	Copies    int     `json:"copies"`
	Minimum   int     `json:"minimum"`
	Problem   string  `json:"problem,omitempty"`
	Trashed   bool    `json:"trashed,omitempty"`
}

// checkStored asks for the status of every pin. It goes through the namespaces one by one, because a pin can fail
// in one of them although another has the same CID.
func (p *program) checkStored(ctx context.Context) error {
	cluster := p.upToDate()
	// Without the scope admin this fails, whereas the list of namespaces would only be shorter.
	if _, err := cluster.In(api.AllNamespaces).Count(ctx, api.PinFilter{}); api.CodeOf(err) == api.CodeForbidden {
		return api.Errorf(api.CodeForbidden, "--stored checks all namespaces, which needs the scope admin; "+
			"for your own pins use 'cluster-ctl import-pins --wait' or 'cluster-ctl status'")
	} else if err != nil {
		return err
	}
	var names []string
	hasTrash := map[string]bool{}
	for namespace, err := range cluster.Namespaces(ctx) {
		if err != nil {
			return err
		}
		if hasTrash[namespace.Name] = namespace.Trash.Pins > 0; namespace.Name != api.DefaultNamespace {
			names = append(names, namespace.Name)
		}
	}
	alerts, err := p.cluster.Alerts(ctx)
	if err != nil {
		return err
	}
	report := storedReport{peerDown: slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Name == api.AlertPing })}
	for _, name := range append(names, api.DefaultNamespace) {
		err := report.addNamespace(ctx, cluster.In(name), name)
		if err == nil && hasTrash[name] {
			err = report.addTrash(ctx, cluster, name)
		}
		if err != nil {
			return err
		}
	}
	if err := report.addFailedNodes(ctx, p.cluster); err != nil {
		return err
	}
	report.Stored = report.Unstored == 0 && len(report.FailedNodes) == 0
	if err := show.One(&p.Screen, report, writeStored); err != nil || report.Stored {
		return err
	}
	return errUnhealthy
}

func (r *storedReport) addNamespace(ctx context.Context, cluster *client.Client, name string) error {
	r.Namespaces++
	for have, err := range withCopies(ctx, cluster, cluster.Allocations(ctx, api.PinFilter{}), func(err error) error { return err }) {
		if err != nil {
			return err
		}
		if have.Releasing > 0 && have.Releasing == have.Total() && have.Info().Created.IsZero() {
			continue // it was unpinned after it was listed
		}
		if r.Pins++; !isStored(have) {
			r.addUnstored(unstoredPin{Cid: have.Pin.Cid, Namespace: name, Name: have.Pin.Name, Copies: have.Complete,
				Minimum: minimumOf(have), Problem: have.Problem()})
		} else if r.awaitsPeer(have.Pin.PinOptions, have.Complete) {
			r.addUnstored(unstoredPin{Cid: have.Pin.Cid, Namespace: name, Name: have.Pin.Name, Copies: have.Complete,
				Minimum: have.Pin.WantedCopies(), Problem: "a peer that may take its second copy is down; start it, or remove it with 'cluster-ctl peers rm'"})
		}
	}
	return nil
}

// awaitsPeer reports whether a pin has one copy of two while a member is down.
func (r *storedReport) awaitsPeer(options api.PinOptions, complete int) bool {
	return r.peerDown && complete == 1 && options.WantedCopies() > 1
}

func (r *storedReport) addUnstored(pin unstoredPin) {
	if r.Unstored++; len(r.First) < maxUnstored {
		r.First = append(r.First, pin)
	}
}

// addTrash checks the entries of a namespace's trash. They have no status, but a restore can ask for their copies.
func (r *storedReport) addTrash(ctx context.Context, cluster *client.Client, name string) error {
	entries, err := collect(cluster.In(name).Trash(ctx, api.TrashQuery{}))
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(entries, trashBatch) {
		cids := make([]api.Cid, len(batch))
		for i, entry := range batch {
			cids[i] = entry.Cid
		}
		found, err := cluster.In(api.AllNamespaces).RestoreCheck(ctx, cids)
		if err != nil {
			return err
		}
		states := map[api.Cid]api.RestoreState{}
		for _, state := range found {
			states[state.Cid] = state
		}
		for _, entry := range batch {
			state, exists := states[entry.Cid]
			if !exists { // it was purged after it was listed
				continue
			}
			if r.awaitsPeer(entry.Options, state.Copies) {
				state.Needed = entry.Options.WantedCopies()
			}
			if r.Pins++; state.Copies < max(1, state.Needed) {
				r.addUnstored(unstoredPin{Cid: entry.Cid, Namespace: name, Name: entry.Options.Name, Copies: state.Copies, Minimum: max(1, state.Needed),
					Trashed: true, Problem: "it is in the trash; 'cluster-ctl trash purge' removes it"})
			}
		}
	}
	return nil
}

func (r *storedReport) addFailedNodes(ctx context.Context, cluster *client.Client) error {
	alerts, err := cluster.Alerts(ctx)
	for _, alert := range alerts {
		if alert.Name == api.AlertIPFS || alert.Name == api.AlertSick && alert.Cause == api.CauseSickDisk {
			r.FailedNodes = append(r.FailedNodes, cmp.Or(alert.PeerName, alert.Peer.String()))
		}
	}
	slices.Sort(r.FailedNodes)
	r.FailedNodes = slices.Compact(r.FailedNodes)
	return err
}

// minimumOf returns the copies at which a pin is stored, and at least its minimum, even if it has fewer holders.
func minimumOf(have copies.Summary) int {
	if have.Pin.IsEverywhere() {
		return max(1, have.Total())
	}
	return max(have.StoredAt(), have.Pin.ReplicationFactorMin)
}

func isStored(have copies.Summary) bool {
	if have.OnlyInShards() && have.Info().Sharding.Erasure != "" { // intact stripes stand for the copies
		return have.Service() == api.ServicePinned && have.ShardsIntact()
	}
	return have.Complete >= minimumOf(have)
}

func writeStored(w io.Writer, r storedReport) {
	for _, pin := range r.First {
		fmt.Fprintf(w, "%s | %s | %s | %d of %s", pin.Cid, show.Name(pin.Namespace), show.Name(pin.Name), pin.Copies,
			english.Plural(pin.Minimum, "copy", "copies"))
		if pin.Problem != "" {
			fmt.Fprintf(w, ": %s", show.Sentence(pin.Problem))
		}
		fmt.Fprintln(w)
	}
	if more := r.Unstored - len(r.First); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	checked := english.Plural(r.Pins, "pin", "") + " in " + english.Plural(r.Namespaces, "namespace", "")
	for _, name := range r.FailedNodes {
		fmt.Fprintf(w, "the IPFS node of %s or its disk does not work, so its copies cannot be confirmed; see 'cluster-ctl health check'\n", show.Name(name))
	}
	switch {
	case r.Stored:
		fmt.Fprintf(w, "everything is stored: %s\n", checked)
	case r.Unstored == 0:
		fmt.Fprintf(w, "not confirmed: %s\n", checked)
	default:
		fmt.Fprintf(w, "not stored: %d of %s\n", r.Unstored, checked)
	}
}
