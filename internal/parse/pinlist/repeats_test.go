package pinlist

import (
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRepeatsAreBounded(t *testing.T) {
	r := NewReader(strings.NewReader(""), Options{})
	give := func(line, path int, priority api.Priority) {
		r.WarnOfRepeat(line, &api.BulkLine{Path: api.Path("/ipns/" + strconv.Itoa(path)), Options: api.PinOptions{Priority: priority}})
	}
	const count = 2*repeatWindow + 10
	for i := 1; i <= count; i++ {
		give(i, i, "")
	}
	for i := 1; i <= 30; i++ {
		give(count+i, count-repeatWindow+i, api.PriorityLow)
	}
	if size := len(r.repeats.recent) + len(r.repeats.older); size > 2*repeatWindow {
		t.Errorf("%d pins are remembered", size)
	}
	if got := r.Warnings(); len(got) != maxRepeatWarnings+1 || !strings.HasPrefix(got[0], "/ipns/100011 of line 100011 is repeated in line 200011") {
		t.Errorf("got %q", got)
	}
}

func TestRepeatUnderAnotherNameIsSeparate(t *testing.T) {
	r := NewReader(strings.NewReader(""), Options{})
	for i, name := range []string{"ann", "ann", "ben"} {
		line := api.BulkLine{Path: "/ipns/example.org", Options: api.PinOptions{Name: name}}
		if r.WarnOfRepeat(i+1, &line); line.Separate != (name == "ben") || len(r.Warnings()) > 0 {
			t.Errorf("line %d is %+v, with the warnings %q", i+1, line, r.Warnings())
		}
	}
}
