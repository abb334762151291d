//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// fakeSudo resets the environment as sudo does. Its PATH has no Go.
const fakeSudo = `#!/bin/sh
user=root
if [ "$1" = -u ]; then user=$2; shift 2; fi
exec setpriv --reuid "$user" --regid "$user" --init-groups env -i PATH=` + systemPath + ` HOME="$(getent passwd "$user" | cut -d: -f6)" "$@"
`

// systemdMachine is a scratch root with a checkout in /src, and a stand-in for systemd that
// follows the installed unit and its drop-ins.
type systemdMachine struct {
	*scratchRoot
	service *scratchProcess // nil until started
	starts  int
	values  *strings.Replacer
}

func newSystemdMachine(t *testing.T) *systemdMachine {
	t.Helper()
	m := &systemdMachine{scratchRoot: newScratchRoot(t, "make", "openssl", "systemd-sysusers", "systemd-tmpfiles"), values: strings.NewReplacer()}
	m.copyIn("/src", filepath.Join(repoRoot, "Makefile"), filepath.Join(repoRoot, "deploy"), filepath.Join(repoRoot, "docs"),
		filepath.Join(repoRoot, "go.mod"), filepath.Join(repoRoot, "go.sum"))
	m.copyIn("/opt/built", serviceBin, ctlBin)
	m.write("/opt/bin/go", "#!/bin/sh\nmkdir -p bin && ln -f /opt/built/* bin/ && touch bin/*\n", 0o755)
	m.write("/opt/bin/sudo", fakeSudo, 0o755)
	m.write("/etc/hosts", "127.0.0.1 localhost\n", 0o644)
	return m
}

// recipe returns the commands of the first console block that follows a text in docs/install.md.
func recipe(t *testing.T, after string) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(repoRoot, "docs/install.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), after)
	_, rest, found := strings.Cut(rest, "```console\n$ ")
	if !found {
		t.Fatalf("docs/install.md has no commands after %q", after)
	}
	block, _, _ := strings.Cut(rest, "\n```")
	return strings.Split(block, "\n$ ")
}

// follow runs commands as a user types them, and returns the output of the last one.
func (m *systemdMachine) follow(lines ...string) (out string) {
	m.t.Helper()
	for _, line := range lines {
		switch line {
		case "sudo systemctl enable --now holdfast", "sudo systemctl restart holdfast":
			m.restart()
		case "sudo systemctl daemon-reload", "journalctl -u holdfast -f": // restart reads the unit
		default:
			out = m.sh("export PATH=/opt/bin:$PATH HOME=/root SSL_CERT_FILE=/src/cert.pem; cd /src\n" + m.values.Replace(line))
		}
	}
	return out
}

// directives returns the values of the installed unit and its drop-ins by name.
func (m *systemdMachine) directives() map[string][]string {
	m.t.Helper()
	text := m.sh(`for f in /usr/local/lib/systemd/system/holdfast.service /etc/systemd/system/holdfast.service.d/*.conf; do [ ! -e "$f" ] || cat "$f"; done`)
	options, err := unit.DeserializeOptions(strings.NewReader(text + "\n"))
	if err != nil {
		m.t.Fatal(err)
	}
	values := map[string][]string{}
	for _, option := range options {
		values[option.Name] = append(values[option.Name], option.Value)
	}
	return values
}

// sandbox is a script that starts the service as the unit's directives say.
func sandbox(d map[string][]string) string {
	last := func(name string) string { return append([]string{""}, d[name]...)[len(d[name])] }
	var script []string
	add := func(format string, args ...any) { script = append(script, fmt.Sprintf(format, args...)) }
	writable := slices.Clone(d["ReadWritePaths"])
	for directive, base := range map[string]string{"StateDirectory": "/var/lib/", "RuntimeDirectory": "/run/"} {
		for _, name := range d[directive] {
			add("install -d -o %s -g %s -m %s %s", last("User"), last("Group"), cmp.Or(last(directive+"Mode"), "0755"), base+name)
			writable = append(writable, base+name)
		}
	}
	for _, path := range writable {
		add("mount --bind %s %[1]s", path)
	}
	for directive, mount := range map[string]string{"PrivateTmp": "-t tmpfs tmpfs /tmp", "ProtectHome": "-t tmpfs -o ro,mode=0 tmpfs /home", "ProtectSystem": "-o remount,bind,ro /"} {
		if last(directive) != "" {
			add("mount %s", mount)
		}
	}
	add("set -a; HOME=$(getent passwd %s | cut -d: -f6); %s", last("User"), strings.Join(d["Environment"], " "))
	add("[ ! -e %s ] || . %[1]s", strings.TrimPrefix(last("EnvironmentFile"), "-"))
	add("umask %s; exec setpriv --reuid %s --regid %s --init-groups --no-new-privs %s", last("UMask"), last("User"), last("Group"), last("ExecStart"))
	return strings.Join(script, "\n")
}

// restart returns when the service has notified that it is ready.
func (m *systemdMachine) restart() {
	m.t.Helper()
	if m.service != nil {
		if code := m.service.stop(syscall.SIGTERM); code != 0 {
			m.t.Errorf("the service stopped with exit code %d", code)
		}
	}
	m.starts++
	address := fmt.Sprintf("@notify%d", m.starts) // the last socket may still be open
	var socket net.PacketConn
	var err error
	m.inNetwork(func() { socket, err = net.ListenPacket("unixgram", address) })
	if err != nil {
		m.t.Fatal(err)
	}
	// A test never joins the public IPFS network.
	service := m.start([]string{"NOTIFY_SOCKET=" + address, "CLUSTER_IPFS_PUBLIC=false", "CLUSTER_DISK_RESERVE=0"}, "unshare", "--mount", "sh", "-ec", sandbox(m.directives()))
	m.service = service
	go func() { <-service.done; _ = socket.Close() }()    // ends the read below
	_ = socket.SetReadDeadline(time.Now().Add(startTime)) // fails only if the service has ended
	for message := make([]byte, 4096); ; {
		n, _, err := socket.ReadFrom(message)
		if err != nil {
			m.t.Fatalf("the service did not become ready: %v", err)
		}
		if strings.Contains(string(message[:n]), "READY=1") {
			return
		}
	}
}

// TestSystemdRecipe runs the systemd commands of docs/install.md line by line on two machines.
func TestSystemdRecipe(t *testing.T) {
	t.Parallel()
	first, second := newSystemdMachine(t), newSystemdMachine(t)
	if out, err := exec.Command("nsenter", "--target", first.pid, "--net", "ip", "link", "add", "name", "eth0", "type", "veth", "peer", "name", "eth0", "netns", second.pid).CombinedOutput(); err != nil {
		fixture.Missing(t, "two machines need a veth pair: %v: %s", err, out)
	}
	first.sh("ip address add 10.0.0.1/24 dev eth0; ip link set eth0 up")
	second.sh("ip address add 10.0.0.2/24 dev eth0; ip link set eth0 up")

	first.follow(recipe(t, "### From a checkout")...)
	second.follow(recipe(t, "### From a checkout")...)
	if out := first.follow(recipe(t, "## One machine")...); !strings.Contains(out, "environment CLUSTER_IPFS_PUBLIC") {
		t.Errorf("config show does not print the service's settings:\n%s", out)
	}
	first.follow("echo CLUSTER_IPFSPROXY_LISTEN=/unix/run/holdfast/api.sock | sudo tee -a /etc/holdfast/peer.env")
	second.values = strings.NewReplacer("TOKEN", first.follow(recipe(t, "## Several machines")...))
	first.sh("test -S /run/holdfast/api.sock")

	joining := recipe(t, "On the second machine:")
	second.follow(slices.Insert(joining, len(joining)-1, recipe(t, "**Blocks on another disk.**")...)...)
	second.sh("test -e /srv/holdfast/config")
	eventually(t, startTime, "the second peer is ready", func(context.Context) error {
		out, err := second.run(nil, "/opt/bin/sudo", "-u", "holdfast", "cluster-service", "health", "ready")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})

	first.sh(`cd /src; umask 077; echo admin:long-random-password >users; echo 10.0.0.1 peer0.example >>/etc/hosts
		openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem -subj /CN=peer0 -addext subjectAltName=DNS:peer0.example`)
	first.values = strings.NewReplacer("NAME", "peer0.example", "PASSWORD", "long-random-password")
	first.follow(recipe(t, "**TLS.**")...)
	first.sh(`test "$(stat -c %a /var/lib/holdfast /etc/holdfast/peer.env | xargs)" = "700 600"`)
}
