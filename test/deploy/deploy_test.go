package deploy

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	kubernetes "sigs.k8s.io/yaml"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const root = "../.."

// object is a part of a YAML document.
type object = map[string]any

// at returns the value at a path such as "spec.template.spec.containers.0.image", or nil.
func at(value any, path string) any {
	for part := range strings.SplitSeq(path, ".") {
		switch here := value.(type) {
		case object:
			value = here[part]
		case []any:
			if index := int(part[0] - '0'); index < len(here) {
				value = here[index]
			} else {
				return nil
			}
		default:
			return nil
		}
	}
	return value
}

func manifests(t *testing.T) map[string]object {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, "deploy/kubernetes/holdfast.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]object{}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for {
		var document object
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return out
		} else if err != nil {
			t.Fatal(err)
		}
		kind, _ := document["kind"].(string)
		name, _ := at(document, "metadata.name").(string)
		if out[kind+" "+name] != nil || kind == "" || name == "" {
			t.Errorf("%q %q is there twice, or has no name", kind, name)
		}
		out[kind+" "+name] = document
	}
}

// schema has the API's own type for each kind.
var schema = map[string]func() any{
	"Service":             func() any { return &corev1.Service{} },
	"PodDisruptionBudget": func() any { return &policyv1.PodDisruptionBudget{} },
	"StatefulSet":         func() any { return &appsv1.StatefulSet{} },
	"ServiceAccount":      func() any { return &corev1.ServiceAccount{} },
	"Role":                func() any { return &rbacv1.Role{} },
	"RoleBinding":         func() any { return &rbacv1.RoleBinding{} },
}

// TestKubernetesSchema decodes every manifest strictly into the API types, because Kubernetes
// silently drops a misspelt field.
func TestKubernetesSchema(t *testing.T) {
	for name, document := range manifests(t) {
		text, err := yaml.Marshal(document)
		if err != nil {
			t.Fatal(err)
		}
		kind, _, _ := strings.Cut(name, " ")
		if schema[kind] == nil {
			t.Errorf("%s: there is no schema for it here", name)
			continue
		}
		if err := kubernetes.UnmarshalStrict(text, schema[kind]()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	wrong := []byte("spec: {template: {spec: {containers: [{name: a, redinessProbe: {}}]}}}")
	if err := kubernetes.UnmarshalStrict(wrong, schema["StatefulSet"]()); err == nil {
		t.Error("a misspelt field is not noticed")
	}
}

func TestKubernetesManifests(t *testing.T) {
	all := manifests(t)
	for name, version := range map[string]string{"Service holdfast": "v1", "Service holdfast-peers": "v1",
		"PodDisruptionBudget holdfast": "policy/v1", "StatefulSet holdfast": "apps/v1"} {
		if all[name]["apiVersion"] != version {
			t.Errorf("%s: apiVersion %v, want %s", name, all[name]["apiVersion"], version)
		}
	}
	set := all["StatefulSet holdfast"]
	const container = "spec.template.spec.containers.0."
	for path, want := range map[string]any{
		"spec.serviceName":                                     "holdfast-peers",
		"spec.updateStrategy.type":                             "OnDelete", // a rolling update of parallel pods ignores peers that are down
		"spec.podManagementPolicy":                             "Parallel",
		"spec.template.spec.securityContext.runAsNonRoot":      true,
		container + "securityContext.readOnlyRootFilesystem":   true,
		container + "securityContext.allowPrivilegeEscalation": false,
		container + "securityContext.capabilities.drop.0":      "ALL",
		container + "resources.limits.memory":                  "2Gi",
		"spec.volumeClaimTemplates.0.metadata.name":            "data",
	} {
		if got := at(set, path); got != want {
			t.Errorf("the StatefulSet's %s is %v, want %v", path, got, want)
		}
	}
	for probe, want := range map[string]string{"startupProbe": "alive", "livenessProbe": "alive", "readinessProbe": "serving"} {
		command, _ := at(set, container+probe+".exec.command").([]any)
		if !slices.Equal(command[:min(3, len(command))], []any{"cluster-service", "health", want}) {
			t.Errorf("the %s runs %v, and a peer without a leader must be %s by it", probe, command, want)
		}
	}
	if at(all["Service holdfast-peers"], "spec.clusterIP") != "None" || at(all["Service holdfast-peers"], "spec.publishNotReadyAddresses") != true {
		t.Error("the peers' service is not headless, or hides peers that are starting")
	}
	if at(all["PodDisruptionBudget holdfast"], "spec.maxUnavailable") != 1 {
		t.Error("more than one peer may be taken away at once")
	}
	label, _ := at(set, "spec.template.metadata.labels").(object)
	if label["app.kubernetes.io/name"] != "holdfast" {
		t.Errorf("the pods have the labels %v", label)
	}
	for name, path := range map[string]string{"Service holdfast": "spec.selector", "Service holdfast-peers": "spec.selector",
		"PodDisruptionBudget holdfast": "spec.selector.matchLabels", "StatefulSet holdfast": "spec.selector.matchLabels"} {
		if got, ok := at(all[name], path).(object); !ok || len(got) != 1 || got["app.kubernetes.io/name"] != "holdfast" {
			t.Errorf("%s selects %v, and the pods have %v", name, got, label)
		}
	}
}

// TestScalingDown checks that a stopping pod has permission to read its StatefulSet's scale, and
// nothing else.
func TestScalingDown(t *testing.T) {
	all := manifests(t)
	decode := func(name string, into any) {
		text, err := yaml.Marshal(all[name])
		if err == nil {
			err = kubernetes.UnmarshalStrict(text, into)
		}
		if err != nil {
			t.Fatal(name, err)
		}
	}
	var set appsv1.StatefulSet
	var role rbacv1.Role
	var binding rbacv1.RoleBinding
	decode("StatefulSet holdfast", &set)
	decode("Role holdfast", &role)
	decode("RoleBinding holdfast", &binding)
	if want := []rbacv1.PolicyRule{{APIGroups: []string{"apps"}, Resources: []string{"statefulsets"}, ResourceNames: []string{set.Name}, Verbs: []string{"get"}}}; !reflect.DeepEqual(role.Rules, want) {
		t.Errorf("the role allows %+v, want %+v", role.Rules, want)
	}
	if binding.RoleRef != (rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: role.Name}) {
		t.Errorf("bound is %+v", binding.RoleRef)
	}
	pod := set.Spec.Template.Spec
	if all["ServiceAccount "+pod.ServiceAccountName] == nil || !slices.Equal(binding.Subjects, []rbacv1.Subject{{Kind: "ServiceAccount", Name: pod.ServiceAccountName}}) {
		t.Errorf("the pods are %q, and the role is that of %+v", pod.ServiceAccountName, binding.Subjects)
	}
	if pod.AutomountServiceAccountToken == nil || !*pod.AutomountServiceAccountToken {
		t.Error("the pods have no token to ask with")
	}
	peer := pod.Containers[0]
	if stop := peer.Lifecycle.PreStop.Exec.Command; !slices.Equal(stop, []string{"cluster-service", "leave", "--if-scaled-down"}) {
		t.Errorf("before it stops a pod runs %q", stop)
	}
	if grace := *pod.TerminationGracePeriodSeconds; grace < 3600 {
		t.Errorf("a peer has %d s to give all its pins away", grace)
	}
	for name, probe := range map[string]*corev1.Probe{"startup": peer.StartupProbe, "liveness": peer.LivenessProbe} {
		if probe.TerminationGracePeriodSeconds == nil || *probe.TerminationGracePeriodSeconds > 120 {
			t.Errorf("a peer that hangs is not restarted soon after its %s probe has failed", name)
		}
	}
	if !slices.ContainsFunc(peer.Env, func(v corev1.EnvVar) bool {
		return v.Name == "POD_NAME" && v.ValueFrom.FieldRef.FieldPath == "metadata.name"
	}) {
		t.Error("a pod does not know its name")
	}
}

// TestSettingsExist checks that every variable in the deployments is a real setting, because a
// misspelt one would have no effect.
func TestSettingsExist(t *testing.T) {
	help, err := exec.CommandContext(t.Context(), "grep", "-rhoE", `CLUSTER_[A-Z_]+`, filepath.Join(root, "cluster-service"), filepath.Join(root, "cluster-ctl")).Output()
	if err != nil {
		t.Fatal(err)
	}
	names := strings.Fields(string(help))
	for _, line := range (config.Effective{}).Lines() {
		names = append(names, config.Variable(line.Key), config.Variable(line.Key)+"_FILE")
	}
	for _, path := range []string{"docker-compose.yml", "deploy/compose/composed.yml", "deploy/compose/public.yml", "deploy/kubernetes/holdfast.yaml", "deploy/systemd/holdfast.service"} {
		data, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`CLUSTER_[A-Z_]*[A-Z]`).FindAllString(string(data), -1) {
			if !slices.Contains(names, name) {
				t.Errorf("%s sets %s, which nothing reads", path, name)
			}
		}
	}
}

// The image's health check, which docker-compose.yml uses, waits until the peer can accept writes.
func TestImageHealthCheck(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	if want := `CMD ["healthcheck"]`; !strings.Contains(string(data), want) {
		t.Errorf("the health check is not %s", want)
	}
}

// The image is built from scratch, and commands such as 'state import -' need /tmp.
func TestImageHasTmp(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	build, image, _ := strings.Cut(string(data), "FROM scratch")
	if !strings.Contains(build, "chmod 1777 /out/root/tmp") || !strings.Contains(image, "COPY --from=build /out/root/ /\n") {
		t.Error("the image has no /tmp that every user can write to")
	}
}

// TestSystemdUnit has systemd verify the unit.
func TestSystemdUnit(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		fixture.Missing(t, "%v", err)
	}
	unit, err := os.ReadFile(filepath.Join(root, "deploy/systemd/holdfast.service"))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(unit), "/usr/local/bin/cluster-service daemon", "/bin/sh") // the program must exist
	text = strings.ReplaceAll(text, "Documentation=man:cluster-service(8)\n", "")
	path := filepath.Join(t.TempDir(), "holdfast.service")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), analyze, "verify", path).CombinedOutput(); err != nil || strings.Contains(string(out), "holdfast.service:") {
		t.Errorf("%v\n%s", err, out)
	}
	for _, want := range []string{"Type=notify", "ProtectSystem=strict", "NoNewPrivileges=yes", "ExecReload=/bin/kill -HUP $MAINPID", "CapabilityBoundingSet=\n", "StateDirectory=holdfast", "WatchdogSec="} {
		if !strings.Contains(string(unit), want) {
			t.Errorf("the unit lacks %s", want)
		}
	}
}
