//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
)

func manifestPod(t *testing.T) corev1.PodSpec {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(repoRoot, "deploy/kubernetes/holdfast.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(data), "\n---\n") {
		var set appsv1.StatefulSet
		if yaml.Unmarshal([]byte(document), &set) == nil && set.Kind == "StatefulSet" {
			return set.Spec.Template.Spec
		}
	}
	t.Fatal("the manifest has no StatefulSet")
	return corev1.PodSpec{}
}

// podEnvironment is the environment of the image and of the container in the pod holdfast-0.
func podEnvironment(container corev1.Container, k *kubernetes) []string {
	env := []string{"HOME=/data", "CLUSTER_DIR=/data"}
	for _, v := range container.Env {
		if v.ValueFrom != nil {
			v.Value = "$(POD_NAME)"
		}
		env = append(env, v.Name+"="+strings.ReplaceAll(v.Value, "$(POD_NAME)", "holdfast-0"))
	}
	for name, value := range k.variable {
		env = append(env, name+"="+value)
	}
	return env
}

// inContainer runs a command as a user, with a root that is read-only but for the volumes.
func inContainer(uid, gid int64, command ...string) []string {
	return append([]string{"unshare", "--mount", "sh", "-ec", `mount --bind /data /data; mount --bind /tmp /tmp; mount -o remount,bind,ro /; exec "$@"`, "sh",
		"setpriv", fmt.Sprint("--reuid=", uid), fmt.Sprint("--regid=", gid), "--clear-groups", "--no-new-privs"}, command...)
}

// TestKubernetesPod runs the manifest's container, probes and preStop hook as its user, on volumes
// with the ownership that a kubelet gives them for fsGroup. The second start follows a kill, and
// the kubelet has added group permissions to every file, the stale admin socket included.
func TestKubernetesPod(t *testing.T) {
	t.Parallel()
	s, spec := newScratchRoot(t), manifestPod(t)
	container, uid, gid := spec.Containers[0], *spec.SecurityContext.RunAsUser, *spec.SecurityContext.RunAsGroup
	var k *kubernetes
	s.inNetwork(func() { k = newKubernetes(t, 3) })
	s.copyIn("/local/bin", serviceBin, ctlBin)
	s.copyIn(kube.Account, k.account+"/.")
	s.write("/etc/hosts", "127.0.0.1 localhost holdfast-0.holdfast-peers holdfast-1.holdfast-peers holdfast-2.holdfast-peers\n", 0o644)
	s.sh(fmt.Sprintf(`mkdir -p /data /run/secrets/holdfast/..data; mkdir -m 0700 /data/lost+found; cd /run/secrets/holdfast
		cluster-service secret create --secrets ..data; chgrp -R %d ..data; chmod 0440 ..data/*; ln -s ..data/* .`, *spec.SecurityContext.FSGroup))
	env := append(podEnvironment(container, k), "CLUSTER_DISK_RESERVE=0")
	exec := func(command ...string) (string, error) { return s.run(env, inContainer(uid, gid, command...)...) }

	var added string
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		s.sh(fmt.Sprintf("chgrp -R %d /data; chmod -R ug+rw /data; find /data -type d -exec chmod ug+x,g+s {} +", *spec.SecurityContext.FSGroup))
		peer := s.start(env, inContainer(uid, gid, append([]string{"cluster-service"}, container.Args...)...)...)
		for _, probe := range []*corev1.Probe{container.StartupProbe, container.ReadinessProbe, container.LivenessProbe} {
			eventually(t, startTime, strings.Join(probe.Exec.Command, " "), func(context.Context) error {
				out, err := exec(probe.Exec.Command...)
				if strings.Contains(out, "served by user") {
					t.Fatal(out)
				}
				if err != nil {
					return fmt.Errorf("%w: %s", err, out)
				}
				return nil
			})
		}
		if out, err := exec("cluster-ctl", "peers", "ls"); err != nil || !strings.Contains(out, "holdfast-0") {
			t.Errorf("peers ls: %v\n%s", err, out)
		}
		if out, err := exec("cluster-ctl", "pin", "ls"); err != nil || !strings.Contains(out, added) {
			t.Errorf("pin ls lacks %q: %v\n%s", added, err, out)
		}
		out, err := exec("cluster-ctl", "add", "--quieter", "--wait", "/etc/hosts")
		if added = out; err != nil {
			t.Errorf("add: %v\n%s", err, out)
		}
		if out, err := s.run(env, inContainer(uid-1, gid, "cluster-service", "token", "create")...); err == nil || !strings.Contains(out, "permission denied") {
			t.Errorf("another user of the group asked for a token: %v\n%s", err, out)
		}
		// A shell without the peer's variables sees the peer's settings, without its password.
		out, err = s.run(nil, inContainer(uid, gid, "cluster-service", "config", "show", "--dir", "/data")...)
		for _, want := range []string{"restapi.listen /ip4/0.0.0.0/tcp/9094 environment CLUSTER_RESTAPI_LISTEN", "http.users admin:(hidden)", "cluster.voters 5 default"} {
			if err != nil || !slices.ContainsFunc(strings.Split(out, "\n"), func(line string) bool { return strings.HasPrefix(strings.Join(strings.Fields(line), " "), want) }) {
				t.Errorf("config show lacks %q: %v\n%s", want, err, out)
			}
		}
		if out, err := exec(container.Lifecycle.PreStop.Exec.Command...); err != nil || !strings.HasSuffix(out, ": its pod will return") {
			t.Errorf("preStop: %v\n%s", err, out)
		}
		if code := peer.stop(signal); signal == syscall.SIGTERM && code != 0 {
			t.Errorf("exit code %d after SIGTERM", code)
		}
	}
}
