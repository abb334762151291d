package deploy

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// TestAlertRulesFire requires a case in alerts_test.yml for every rule, and runs the cases.
func TestAlertRulesFire(t *testing.T) {
	const dir = "../../deploy/prometheus/"
	rules, err := os.ReadFile(dir + "alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	cases, err := os.ReadFile(dir + "alerts_test.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range regexp.MustCompile(`- alert: (\w+)`).FindAllSubmatch(rules, -1) {
		if !bytes.Contains(cases, []byte(`alertname="`+string(rule[1])+`",alertstate="firing"`)) {
			t.Errorf("no test in which %s fires", rule[1])
		}
	}
	fixture.Need(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", dir+"alerts_test.yml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
