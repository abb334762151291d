package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeKubectl keeps each pod as a file that holds its revision and state. Like the API server, it
// refuses an eviction while another pod is not ready, unless the budget exempts unhealthy pods.
const fakeKubectl = `#!/bin/sh
[ "$1 $2" = "-n storage" ] || exit 2
shift 2
case "$1 $2" in
"get poddisruptionbudget") cat budget ;;
"get statefulset") echo "storage:2:2:new:3:$(grep -l new pod-* | wc -l):$(grep -l ready pod-* | wc -l)" ;;
"get pods") case $4 in *'!=new') grep -l old pod-* | xargs ;; *) exit 2 ;; esac ;;
"create --raw")
	pod=$(basename "$(dirname "$3")")
	[ "$3" = "/api/v1/namespaces/storage/pods/$pod/eviction" ] && grep -q "\"name\":\"$pod\"" || exit 2
	[ ! -e forbidden ] || { echo "Error from server (Forbidden)" >&2; exit 1; }
	if [ "$UNHEALTHY" = AlwaysAllow ] && ! grep -q ready "$pod"; then :
	elif grep -L ready pod-* | grep -qv "$pod"; then echo "Error from server (TooManyRequests)" >&2; exit 1; fi
	echo new starting >"$pod"
	echo "$pod" >>evicted ;;
"exec holdfast-0") [ ! -e leaderless ] || { echo no leader; exit 1; } ;;
*) exit 2 ;;
esac
`

func TestRolloutScript(t *testing.T) {
	script, err := filepath.Abs(filepath.Join(root, "deploy/kubernetes/rollout.sh"))
	if err != nil {
		t.Fatal(err)
	}
	policy, _ := at(manifests(t)["PodDisruptionBudget holdfast"], "spec.unhealthyPodEvictionPolicy").(string)
	for name, test := range map[string]struct{ file, content, evicted, failure string }{
		"all ready":      {"pod-0", "old ready", "pod-0 pod-1 pod-2", ""},
		"one is down":    {"pod-1", "old crashed", "pod-1 pod-0 pod-2", ""},
		"two are down":   {"pod-1 pod-2", "old crashed", "pod-1 pod-2 pod-0", ""},
		"bad template":   {"pod-0", "new crashed", "", "no progress"},
		"no leader":      {"leaderless", "", "pod-0 pod-1 pod-2", "no progress"},
		"interrupted":    {"pod-0", "new starting", "pod-1 pod-2", ""},
		"another budget": {"budget", "2", "", "maxUnavailable: 1"},
		"no permission":  {"forbidden", "", "", "Forbidden"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			files := map[string]string{"kubectl": fakeKubectl, "budget": "1", "evicted": "", "pod-0": "old ready", "pod-1": "old ready", "pod-2": "old ready",
				"sleep": "#!/bin/sh\nfor p in pod-*; do if grep -q starting $p; then echo new ready >$p; fi; done\n"}
			for file := range strings.FieldsSeq(test.file) {
				files[file] = test.content
			}
			for name, content := range files {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.CommandContext(t.Context(), script, "-n", "storage")
			cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir + ":/usr/bin:/bin", "UNHEALTHY=" + policy, "ROLLOUT_TIMEOUT=15"}
			out, err := cmd.CombinedOutput()
			if (err != nil) != (test.failure != "") || !strings.Contains(string(out), test.failure) {
				t.Errorf("%v\n%s", err, out)
			}
			evicted, err := os.ReadFile(filepath.Join(dir, "evicted"))
			if got := strings.Join(strings.Fields(string(evicted)), " "); err != nil || got != test.evicted {
				t.Errorf("evicted %q (%v), want %q\n%s", got, err, test.evicted, out)
			}
		})
	}
}
