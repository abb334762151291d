//go:build e2e

package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	publicFiles   = "COMPOSE_FILE=docker-compose.yml:deploy/compose/public.yml"
	publicAddress = "/ip4/203.0.113.1"
)

// TestPublic runs deploy/compose/public.yml in a network without a route out.
func TestPublic(t *testing.T) {
	d := newDeployment(t, "")
	d.env = append(d.env, publicFiles, "HOLDFAST_ADDRESS="+publicAddress)
	checkPublishedPorts(d)

	d.env = append(d.env, publicFiles+":test/compose/testdata/isolated.yml")
	d.must(buildTime, "build")
	d.must(upTime, append([]string{"create"}, three...)...)
	checkIsolated(d)
	d.must(upTime, append([]string{"up", "-d", "--wait"}, three...)...)
	d.user = d.docker("exec", container("peer0"), "cluster-service", "secret", "show", "http_users")

	var all []string
	for _, name := range three {
		id := callContainer[api.ID](d, name, http.MethodGet, "9094/id", "")
		want := publicAddrs(name, id)
		if got := atPublicAddress(id.IPFS.Addresses); !slices.Equal(got, want) {
			t.Errorf("%s announces %v, want %v", name, got, want)
		}
		all = append(all, want...)
	}
	slices.Sort(all)
	checkDelegates(d, all)
	checkPublicHealth(d)
}

// checkPublishedPorts checks that each peer publishes its IPFS port, and no other, on all addresses.
func checkPublishedPorts(d *deployment) {
	var config struct {
		Services map[string]struct {
			Ports []struct {
				HostIP              string `json:"host_ip"`
				Published, Protocol string
				Target              int
			}
		}
	}
	if err := json.Unmarshal([]byte(d.must(settleTime, "--profile", "five", "config", "--format", "json")), &config); err != nil {
		d.t.Fatal(err)
	}
	for _, name := range five {
		var open []string
		for _, p := range config.Services[name].Ports {
			if p.HostIP != "127.0.0.1" {
				open = append(open, fmt.Sprintf("%s:%s:%d/%s", p.HostIP, p.Published, p.Target, p.Protocol))
			}
		}
		mapping := fmt.Sprintf(":%[1]d:%[1]d", port(name, 4001))
		if want := []string{mapping + "/tcp", mapping + "/udp"}; !slices.Equal(open, want) {
			d.t.Errorf("%s publishes %v, want %v", name, open, want)
		}
	}
}

// checkIsolated ends the test before a peer starts that could reach the internet or be reached.
func checkIsolated(d *deployment) {
	const network = project + "_default"
	if d.docker("network", "inspect", "--format", "{{.Internal}}", network) != "true" {
		d.t.Fatal("the network has a route out")
	}
	for _, name := range three {
		const format = "{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}{{len .HostConfig.PortBindings}} ports{{range .Config.Env}} {{.}}{{end}} end"
		got := d.docker("inspect", "--format", format, container(name))
		if !strings.HasPrefix(got, network+" 0 ports") ||
			!strings.Contains(got, " CLUSTER_IPFS_BOOTSTRAP= ") || !strings.Contains(got, " CLUSTER_IPFS_DELEGATED_ROUTERS= ") {
			d.t.Fatalf("%s is not isolated: %s", name, got)
		}
	}
}

// checkDelegates checks that the delegates begin with the public addresses and name no container. It also pins on
// a single peer, because the limit of 20 hides the last addresses of three.
func checkDelegates(d *deployment, public []string) {
	pin := func(cid string, replicas int) []multiaddr.Multiaddr {
		body := fmt.Sprintf(`{"cid": %q, "meta": {"holdfast-replication": "%d"}}`, cid, replicas)
		return callContainer[pinStatus](d, "peer0", http.MethodPost, "9097/pins", body).Delegates
	}
	all := pin("bafkqabljnrwgs3i", len(three))
	if !slices.Equal(atPublicAddress(all[:min(len(all), len(public))]), public) {
		d.t.Errorf("the delegates are %v, want first %v", all, public)
	}
	one := pin("bafkqaaa", 1)
	if len(one) == 0 || len(atPublicAddress(one[:1])) == 0 {
		d.t.Errorf("the delegates of one holder are %v, want %s first", one, publicAddress)
	}
	for _, addr := range slices.Concat(all, one) {
		if strings.HasPrefix(addr.String(), "/dns") {
			d.t.Errorf("the delegate %s names a container", addr)
		}
	}
}

// checkPublicHealth checks that the cluster is healthy and lists each peer as public, by its ID. The alert
// no_public_peers comes only after a minute.
func checkPublicHealth(d *deployment) {
	d.eventually(settleTime, "three public peers", func(ctx context.Context) error {
		out, err := d.ctl(ctx, "peer0", "--enc", "json", "health", "check")
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		var verdict api.Verdict
		if err := json.Unmarshal([]byte(out), &verdict); err != nil {
			return err
		}
		if len(verdict.Public) != len(three) || slices.ContainsFunc(verdict.Public, func(p api.PublicPeer) bool { return p.Peer == "" }) {
			return fmt.Errorf("the public peers are %+v", verdict.Public)
		}
		return nil
	})
}

// publicAddrs returns what atPublicAddress must find for a peer.
func publicAddrs(name string, id api.ID) (addrs []string) {
	for _, transport := range []string{"/tcp/N", "/udp/N/quic-v1", "/udp/N/quic-v1/webtransport/certhash/certhash", "/udp/N/webrtc-direct/certhash"} {
		addrs = append(addrs, publicAddress+strings.Replace(transport, "N", strconv.Itoa(port(name, 4001)), 1)+"/p2p/"+id.IPFS.ID.String())
	}
	slices.Sort(addrs)
	return addrs
}

// atPublicAddress returns those of addrs that are at publicAddress, sorted and without the values of certificate hashes.
func atPublicAddress(addrs []multiaddr.Multiaddr) (out []string) {
	for _, addr := range addrs {
		text := addr.String()
		for _, c := range addr {
			if c.Code() == multiaddr.P_CERTHASH {
				text = strings.Replace(text, "/"+c.Value(), "", 1)
			}
		}
		if strings.HasPrefix(text, publicAddress+"/") {
			out = append(out, text)
		}
	}
	slices.Sort(out)
	return out
}

// pinStatus is part of an answer of the Pinning Service API.
type pinStatus struct{ Delegates []multiaddr.Multiaddr }

// callContainer sends a request to a peer's address in its network, because an internal network publishes no ports.
func callContainer[Answer api.ID | pinStatus](d *deployment, name, method, portAndPath, body string) (answer Answer) {
	d.t.Helper()
	ip := d.docker("inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", container(name))
	req, err := http.NewRequestWithContext(d.t.Context(), method, "http://"+ip+":"+portAndPath, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	user, password, _ := strings.Cut(d.user, ":")
	req.SetBasicAuth(user, password)
	direct := http.Client{Timeout: settleTime, Transport: &http.Transport{DisableKeepAlives: true}} // uses no proxy
	resp, err := direct.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err == nil {
		err = json.Unmarshal(data, &answer)
	}
	if err != nil || resp.StatusCode >= http.StatusMultipleChoices {
		d.t.Fatalf("%s %s: %s (%v): %s", method, req.URL, resp.Status, err, data)
	}
	return answer
}
