package drift

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
)

func TestConditions(t *testing.T) {
	peers := make([]map[string]string, 100)
	for i := range peers {
		peers[i] = config.New().Shared()
	}
	each := func(visit func(string, bool, map[string]string)) {
		for i, values := range peers {
			visit(fmt.Sprint("p", i), i == 50, values)
		}
	}
	delete(peers[1], "replication.min")
	peers[2]["of.a_later_release"] = "1"
	if found := Conditions(each); len(found) > 0 {
		t.Errorf("for settings that some peers lack: %+v", found)
	}

	peers[7]["replication.min"] = "3"
	want := `the setting replication.min is "1" on p50 (leader), p0, p10, and 95 more; "3" on p7. The leader's value applies`
	if found := Conditions(each); len(found) != 1 || found[0].Subject != "replication.min" || !strings.HasPrefix(found[0].Message, want) {
		t.Errorf("got %+v, want %s", found, want)
	}

	for i := range peers {
		peers[i]["restapi.origins"] = fmt.Sprint(i, "\n", strings.Repeat("x", 5000))
	}
	if text := Conditions(each)[1].Detail; len(text) > 1024 || strings.Contains(text, "\n") || !strings.Contains(text, "different responses") {
		t.Errorf("for 100 long values: %s", text)
	}
}
