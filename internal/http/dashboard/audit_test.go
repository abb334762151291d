package dashboard

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// withAuditLog gives the fixture a log with the given number of records at each index. Their details
// are consecutive numbers.
func withAuditLog(f *fixture, perIndex map[uint64]int) (total int) {
	var log []api.AuditRecord
	for index := range uint64(1001) {
		for range perIndex[index] {
			log = append(log, api.AuditRecord{Index: index, Detail: fmt.Sprint("record-", len(log))})
		}
	}
	f.routes["GET /audit"] = func(w http.ResponseWriter, r *http.Request) {
		after, _ := strconv.ParseUint(r.FormValue("after"), 10, 64)
		respondAll(slices.DeleteFunc(slices.Clone(log), func(record api.AuditRecord) bool { return record.Index <= after })...)(w, r)
	}
	return len(log)
}

func recordsOn(p page) (numbers []int) {
	for _, match := range regexp.MustCompile(`record-(\d+)`).FindAllStringSubmatch(p.Body.String(), -1) {
		n, _ := strconv.Atoi(match[1])
		numbers = append(numbers, n)
	}
	return numbers
}

func TestAuditPagesListEveryRecordNewestFirst(t *testing.T) {
	for name, perIndex := range map[string]map[uint64]int{
		"empty":    {},
		"one page": {1: pageSize},
		"mixed":    {1: 1, 2: 49, 400: 175, 401: 25, 997: 3, 1000: 51},
	} {
		f := newFixture(t)
		next := withAuditLog(f, perIndex) - 1
		var earlier []int
		for link := "/ui/audit"; link != ""; {
			p := f.get(link)
			if previous := linkWithID(p, "previous-page"); earlier != nil && !slices.Equal(recordsOn(f.get(previous)), earlier) {
				t.Errorf("%s: %s does not lead back", name, previous)
			}
			for _, n := range recordsOn(p) {
				if n != next {
					t.Fatalf("%s: %s has record %d in place of %d", name, link, n, next)
				}
				next--
			}
			link, earlier = linkWithID(p, "next-page"), recordsOn(p)
		}
		if next != -1 {
			t.Errorf("%s: %d records are on no page", name, next+1)
		}
	}
}

func TestAuditPageAfterBulkWrite(t *testing.T) {
	f := newFixture(t)
	total := withAuditLog(f, map[uint64]int{500: maxWindowRecords, 501: 20, 1000: 1})
	if got := recordsOn(f.get("/ui/audit")); len(got) != pageSize || got[0] != total-1 || got[pageSize-1] != total-pageSize {
		t.Errorf("the first page has %v of %d records", got, total)
	}
}
