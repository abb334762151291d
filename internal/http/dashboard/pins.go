package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// pinRow is a pin in a list.
type pinRow struct {
	Cid         api.Cid
	Name        string
	NameUnknown bool
	Namespace   string
	SharedWith  int // number of other namespaces that pin the CID
	Created     time.Time
	cursor      string // continues the list after this pin
	pinSummary
}

func newPinRow(info api.GlobalPinInfo, cursor string) pinRow {
	return pinRow{Cid: info.Cid, Name: filename.Title(api.PinOptions{Name: info.Name, Metadata: info.Metadata}),
		Namespace: cmp.Or(info.Namespace, api.DefaultNamespace),
		Created:   info.Created, cursor: cursor, pinSummary: pinSummary{Status: badge{toneNeutral, "unknown"}}}
}

// pinSummary condenses the statuses of a pin's holders.
type pinSummary struct {
	Status            badge
	Complete, Holders int
	Bytes             uint64           // size of a complete copy; 0 if unknown
	Shards            *api.ShardStatus // nil unless the content is only in shards
}

func summarize(info api.GlobalPinInfo, now time.Time) pinSummary {
	reports := copies.In(info)
	s := pinSummary{Complete: reports.Complete, Bytes: reports.Size}
	if reports.OnlyInShards() {
		s.Shards = info.Sharding
	}
	s.Holders = reports.Count(func(h copies.Holder) bool { return h.Status != api.StatusUnpinned })
	failing := reports.Any(func(h copies.Holder) bool { return h.Trusted().Match(api.StatusError | api.StatusUnexpectedlyUnpinned) })
	if shards := info.Sharding; shards != nil && shards.State == api.ShardsStored && s.Complete > 0 && s.Complete < shards.Erasure.Copies() {
		failing = true // a stripe that can be read reports no error
	}
	switch {
	case s.Holders == 0:
		s.Status = badge{toneNeutral, "unknown"}
	case s.Complete == s.Holders:
		s.Status = badge{toneGood, "pinned"}
	case failing && s.Complete > 0:
		s.Status = badge{toneWarn, "degraded"}
	case info.Stuck(now):
		s.Status = badge{toneBad, "stuck"}
	case reports.Fetching > 0 || s.Complete > 0:
		s.Status = badge{toneInfo, "pinning"}
	case failing:
		s.Status = badge{toneBad, "failed"}
	default:
		s.Status = badge{toneInfo, "queued"}
	}
	return s
}

type pinsData struct {
	pinPage
	Pager      pager
	Namespaces namespaceChoice
	Filtered   bool
	Cid        api.Cid // the search text, if it is a CID
	Total      string  // number of matches; empty if they were not counted
	CountURL   string  // counts the matches
	StatusErr  *api.Error

	BySize, ByTime sortHeader
}

func (v *request) pins() error {
	ctx, cancel := v.context()
	defer cancel()
	how := view{Template: "pins", Title: "Pins", Section: "pins"}
	data := pinsData{Namespaces: v.chooseNamespace(ctx, v.namespaceOrAll(), true), Filtered: true}
	s, err := v.parseSearch()
	if err != nil {
		v.problem = describeError(err)
		return render(v, how, data)
	}
	found, err := v.findPins(ctx, s)
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		v.problem = api.Errorf(api.CodeUnavailable, "The search took longer than %s. Narrow it by the beginning of a name, metadata or namespace.", pageTimeout)
		return render(v, how, data)
	case api.CodeOf(err) == api.CodeInvalid:
		v.problem = describeError(err)
		return render(v, how, data)
	case err != nil:
		return err
	}
	rows := found.Rows
	data.pinPage, data.Pager, data.Cid = found, v.cursorPager(found.next), s.cid
	data.BySize, data.ByTime = v.sortHeader(found.Order, api.OrderLargest, api.OrderSmallest), v.sortHeader(found.Order, api.OrderNewest, api.OrderOldest)
	data.Filtered = !s.filter.SelectsAll() || s.cid.Defined() || s.status != 0 || s.text != ""
	if s.filter.Namespace == api.AllNamespaces {
		v.addNames(ctx, rows)
	}
	data.StatusErr = v.addStatuses(ctx, s.filter.Namespace, rows)
	// Counting all pins reads a counter. Counting matches reads all of them, so it waits for a click.
	switch counted := v.query.Has("count"); {
	case data.Pager == pager{}:
		data.Total = count(uint64(len(rows)), "pin")
	case s.text != "":
		data.Total = count(uint64(len(rows)), "pin") + " on this page"
	case !data.Filtered || counted:
		n, err := v.countPins(ctx, s)
		if err != nil {
			return err
		}
		data.Total = count(n, "pin")
	default:
		data.CountURL = v.here("count", "1")
	}
	how.Live = s.status == 0 && s.text == "" && found.Order == s.order && !s.order.BySize() && !v.query.Has("count")
	return render(v, how, data)
}

func (v *request) countPins(ctx context.Context, s search) (uint64, error) {
	if s.status != 0 {
		return v.client.CountStatuses(ctx, api.StatusQuery{Pins: s.filter, Filter: s.status})
	}
	return v.client.Count(ctx, s.filter)
}

// addNames reads the names that a list of all namespaces lacks, each from the namespace of its row.
func (v *request) addNames(ctx context.Context, rows []pinRow) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	for i, row := range rows {
		if row.Name == "" {
			pin, err := v.client.In(row.Namespace).Allocation(ctx, row.Cid)
			rows[i].Name, rows[i].NameUnknown = filename.Title(pin.PinOptions), err != nil
		}
	}
}

// addStatuses asks the holders about the pins of one page.
func (v *request) addStatuses(ctx context.Context, namespace string, rows []pinRow) *api.Error {
	if len(rows) == 0 {
		return nil
	}
	query := api.StatusQuery{Pins: api.PinFilter{Namespace: namespace}, OmitRemote: true}
	position := map[api.Cid]int{}
	for i, row := range rows {
		query.Cids, position[row.Cid] = append(query.Cids, row.Cid), i
	}
	var infos part[[]api.GlobalPinInfo]
	var done sync.WaitGroup
	infos.load(ctx, &done, func(ctx context.Context) ([]api.GlobalPinInfo, error) {
		all, _, err := collect(v.client.StatusAll(ctx, query), 0, len(rows))
		return all, err
	})
	done.Wait()
	for _, info := range infos.Value {
		if at, ok := position[info.Cid]; ok {
			rows[at].pinSummary, rows[at].SharedWith = summarize(info, time.Now()), len(info.OtherNamespaces)
		}
	}
	return infos.Err
}

// Copies returns the complete and the allocated copies, such as "1 of 2". A coded pin has none, so it returns the code.
func (s pinSummary) Copies() string {
	if s.Shards != nil && s.Shards.Erasure != "" {
		return string(s.Shards.Erasure) + " code"
	}
	return fmt.Sprintf("%d of %d", s.Complete, s.Holders)
}

// CopiesNote qualifies Copies for a pin of which no peer has a whole copy. It is empty for other pins.
func (s pinSummary) CopiesNote() string {
	switch {
	case s.Shards == nil:
		return ""
	case s.Shards.Erasure == "":
		return "in shards"
	case s.Shards.Survives < 0:
		return "unreadable"
	case s.Shards.Survives == 0:
		return "survives no failure"
	}
	return "survives " + count(uint64(s.Shards.Survives), "failure")
}
