package source

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source/fake"
)

// quirks are the ways in which a pinning service departs from the specification.
type quirks struct {
	pins     int           // 0: 2,500
	perTick  int           // pins that share a creation time; 0: 1
	tick     time.Duration // between creation times; 0: a second
	maxLimit int           // 0: 1,000; larger limits are lowered silently
	count    func(page, matching, all int) any

	unsorted, sortedAfterLimit, oldestFirst bool
	inclusive, wholeSeconds                 bool
	noBefore, noAfter, noIDs                bool
	rejectsLimit, rejectsStatuses           bool
	firstStatusOnly                         bool
	fault                                   func(request int, w http.ResponseWriter) bool // true: it wrote the response

	wantErr string
}

func pageLength(page, _, _ int) any { return page }

func (q quirks) created(i int) time.Time {
	tick := q.tick
	if tick == 0 {
		tick = time.Second
	}
	return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(i/max(q.perTick, 1)) * tick)
}

// matching returns the pins that a query selects, newest first.
func (q quirks) matching(query url.Values) (found []int) {
	bound := func(name string, ignored bool, within func(order int) bool) func(time.Time) bool {
		at, err := time.Parse(time.RFC3339, query.Get(name))
		if q.wholeSeconds {
			at = at.Truncate(time.Second)
		}
		return func(t time.Time) bool {
			return err != nil || ignored || within(t.Compare(at)) || q.inclusive && t.Equal(at)
		}
	}
	before, after := bound("before", q.noBefore, func(o int) bool { return o < 0 }), bound("after", q.noAfter, func(o int) bool { return o > 0 })
	statuses := strings.Split(query.Get("status"), ",")
	if q.firstStatusOnly {
		statuses = statuses[:1]
	}
	for i := q.pins - 1; i >= 0; i-- {
		if slices.Contains(statuses, q.status(i)) && before(q.created(i)) && after(q.created(i)) {
			found = append(found, i)
		}
	}
	return found
}

func (q quirks) status(i int) string {
	if i%100 == 7 {
		return "queued"
	}
	return "pinned"
}

func (q quirks) serve(t *testing.T) string {
	var mu sync.Mutex
	random, requests := rand.New(rand.NewPCG(1, 2)), 0
	mux := http.NewServeMux()
	mux.HandleFunc("GET /pins", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if requests++; q.fault != nil && q.fault(requests, w) {
			return
		}
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		if requests > 2000 || q.rejectsLimit && limit > q.maxLimit || q.rejectsStatuses && strings.Contains(r.FormValue("status"), ",") {
			http.Error(w, "bad query", http.StatusBadRequest)
			return
		}
		found := q.matching(r.URL.Query())
		if q.unsorted || q.sortedAfterLimit {
			random.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
		}
		if q.oldestFirst {
			slices.Reverse(found)
		}
		shown := found[:min(len(found), limit, q.maxLimit)]
		if q.sortedAfterLimit {
			slices.SortFunc(shown, func(a, b int) int { return b - a })
		}
		results := []any{}
		for _, i := range shown {
			id := strconv.Itoa(i)
			if q.noIDs {
				id = ""
			}
			results = append(results, map[string]any{"requestid": id, "status": q.status(i), "created": q.created(i), "pin": map[string]any{"cid": fmt.Sprint("pin ", i)}})
		}
		var count any = len(found)
		if q.count != nil {
			count = q.count(len(shown), len(found), q.pins)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"count": count, "results": results}) // the client went away
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func failing(status int, retryAfter string, when func(request int) bool) func(int, http.ResponseWriter) bool {
	return func(request int, w http.ResponseWriter) bool {
		if when(request) {
			w.Header().Set("Retry-After", retryAfter)
			w.WriteHeader(status)
		}
		return when(request)
	}
}

// A listing is either complete or ends with an error that explains why not.
func TestServicesThatMisbehave(t *testing.T) {
	everyThird := func(request int) bool { return request%3 == 1 }
	for name, q := range map[string]quirks{
		"correct":                  {},
		"one pin":                  {pins: 1},
		"a few in one instant":     {pins: 5, perTick: 5, inclusive: true, count: pageLength},
		"exactly two pages":        {pins: 2000},
		"rate limit":               {fault: failing(http.StatusTooManyRequests, "0", everyThird)},
		"bad gateway":              {fault: failing(http.StatusBadGateway, "", everyThird)},
		"count is the page length": {count: pageLength},
		"count ignores the filter": {count: func(_, _, all int) any { return all }},
		"count is capped":          {count: func(_, matching, _ int) any { return min(matching, 1000) }},
		"count is a string":        {count: func(_, matching, _ int) any { return strconv.Itoa(matching) }},
		"no count":                 {count: func(_, _, _ int) any { return nil }},
		"IPFS Cluster":             {unsorted: true, inclusive: true, maxLimit: 1 << 30, perTick: 1200},
		"unsorted":                 {unsorted: true, inclusive: true},
		"unsorted within a second": {unsorted: true, tick: 100 * time.Microsecond},
		"unsorted, wrong count":    {pins: 700, unsorted: true, count: pageLength, maxLimit: 100, wholeSeconds: true, tick: 70 * time.Millisecond},
		"unsorted, capped count":   {unsorted: true, count: func(_, matching, _ int) any { return min(matching, 1000) }},
		"sorted after the limit":   {sortedAfterLimit: true, count: pageLength},
		"oldest first":             {oldestFirst: true},
		"inclusive":                {inclusive: true, perTick: 300, count: pageLength},
		"small pages":              {pins: 250, maxLimit: 10, count: pageLength},
		"rejects the limit":        {pins: 700, maxLimit: 100, rejectsLimit: true},
		"rejects several statuses": {rejectsStatuses: true},
		"reads the first status":   {firstStatusOnly: true},
		"ignores after":            {noAfter: true, count: pageLength},
		"no request IDs":           {noIDs: true},
		"cut-off body": {fault: func(request int, w http.ResponseWriter) bool {
			if request == 4 {
				w.Header().Set("Content-Length", "100")
				fmt.Fprint(w, `{"count":2500,"results":[`)
			}
			return request == 4
		}},

		"ignores before":              {noBefore: true, noAfter: true, wantErr: "reports 2500 pins but lists only 1000"},
		"ignores before, wrong count": {noBefore: true, count: pageLength, wantErr: "may have more"},
		"one instant, wrong count":    {perTick: 1200, count: pageLength, wantErr: "within one instant"},
		"count is too high":           {count: func(_, matching, _ int) any { return matching + 5 }, wantErr: "reports 2505 pins but lists only 2500"},
		"quota":                       {fault: failing(http.StatusTooManyRequests, "86400", func(request int) bool { return request > 3 }), wantErr: "24h"},
		"token expires":               {count: pageLength, fault: failing(http.StatusUnauthorized, "", func(request int) bool { return request > 3 }), wantErr: "401"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if q.pins == 0 {
				q.pins = 2500
			}
			if q.maxLimit == 0 {
				q.maxLimit = 1000
			}
			s, err := Open(t.Context(), q.serve(t), "")
			if err != nil {
				t.Fatal(err)
			}
			seen := map[string]bool{}
			var pin Pin
			for pin, err = range s.Pins {
				seen[pin.Text] = true
			}
			if q.wantErr == "" && (err != nil || len(seen) != q.pins) || q.wantErr != "" && !strings.Contains(fmt.Sprint(err), q.wantErr) {
				t.Errorf("%d of %d pins, error %v; want error %q", len(seen), q.pins, err, q.wantErr)
			}
		})
	}
}

// A malformed record does not affect the other pins of its page.
func TestOddRecords(t *testing.T) {
	const c = "bafkqaaa"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"count":2,"results":[{"requestid":2,"created":"2026-01-02 10:00:00","pin":{"cid":"`+c+`","name":null,"meta":{"size":12,"a":"b"}}},
			{"requestid":"1","created":"yesterday","pin":{"cid":"`+c+`"},"delegates":"none"}]}`)
	}))
	defer server.Close()
	s, err := Open(t.Context(), server.URL, "")
	if err != nil {
		t.Fatal(err)
	}
	var pins []Pin
	for pin, err := range s.Pins {
		if err != nil {
			t.Fatal(err)
		}
		pins = append(pins, pin)
	}
	if len(pins) != 2 || pins[0].Err != nil || pins[0].Options.Metadata["size"] != "12" || pins[1].Err == nil || pins[1].Text != c {
		t.Errorf("%+v", pins)
	}
}

func TestWebSocketDelegates(t *testing.T) {
	const node = "/p2p/" + fake.Node
	wss, tcp, relayed := "/dns4/pin.example.com/tcp/443/wss"+node, "/dns4/pin.example.com/tcp/4001"+node, "/dns4/relay.example.com/tcp/4001"+node+"/p2p-circuit"+node
	for _, test := range []struct{ delegates, want []string }{
		{[]string{wss}, []string{wss}},
		{[]string{relayed, wss, tcp}, []string{tcp, wss}},
		{[]string{relayed}, []string{relayed}},
	} {
		if got := reachable(test.delegates, false); fmt.Sprint(got) != fmt.Sprint(test.want) {
			t.Errorf("%v: got %v, want %v", test.delegates, got, test.want)
		}
	}
}
