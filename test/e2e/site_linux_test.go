//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// dnsLinks is a DNS over HTTP server. It maps domains to paths.
type dnsLinks struct{ sync.Map }

func (l *dnsLinks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m dnsmessage.Message
	if query, _ := io.ReadAll(r.Body); m.Unpack(query) != nil || len(m.Questions) != 1 {
		http.Error(w, "invalid query", http.StatusBadRequest)
		return
	}
	q := m.Questions[0]
	m.Response, m.RCode = true, dnsmessage.RCodeNameError
	if path, ok := l.Load(strings.TrimSuffix(strings.TrimPrefix(q.Name.String(), "_dnslink."), ".")); ok {
		m.RCode, m.Answers = dnsmessage.RCodeSuccess, []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body: &dnsmessage.TXTResource{TXT: []string{fmt.Sprint("dnslink=", path)}}}}
	}
	answer, _ := m.Pack()
	w.Header().Set("Content-Type", "application/dns-message")
	_, _ = w.Write(answer)
}

// siteTest has a site that is published under a followed domain and under a name of the cluster.
type siteTest struct {
	*fixture.Deployment
	t               *testing.T
	dns             dnsLinks
	followed, owned []string // addresses as HOST/PATH
}

func startSiteTest(t *testing.T) *siteTest {
	const resolver = "127.0.0.1:8053"
	s := &siteTest{t: t, Deployment: fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t),
		Env:   []string{"CLUSTER_IPFS_DNS_RESOLVERS=.:http://" + resolver + "/dns-query", "CLUSTER_IPFS_GATEWAY_DOMAINS=dweb.test"},
		Nginx: []string{"server_name gateway.example", "server_name gateway.example *.test"}})}
	server := &http.Server{Handler: &s.dns}
	t.Cleanup(func() { _ = server.Close() })
	for _, p := range s.Peers {
		if err := fixture.InNamespace(fmt.Sprintf("/proc/%d/ns/net", p.PID()), func() error {
			listener, err := net.Listen("tcp", resolver)
			if err == nil {
				go func() { _ = server.Serve(listener) }()
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	key := s.Admin.Shell(`cluster-ctl --namespace alice name create www | grep -o 'k51[a-z0-9]*' | sort -u`)
	s.dns.Store("owned.test", "/ipns/"+key)
	s.followed = []string{"plain.test/ipns/site.test/", "site.test/", "site-test.ipns.dweb.test/"}
	s.owned = []string{"plain.test/ipns/" + key + "/", "owned.test/", key + ".ipns.dweb.test/"}
	return s
}

// sitePageBytes makes a page span several blocks.
const sitePageBytes = 300_000

// add returns the path of a version that only the outside node has.
func (s *siteTest) add(version, bytes int, flags string) string {
	return "/ipfs/" + s.Outside.Shell(fmt.Sprintf(`mkdir -p www; { echo %d; seq %[1]d 999999; } >www/index.html
		truncate -s %d www/index.html; ipfs add -r -Q %s www`, version, bytes, flags))
}

// get returns the version that nginx serves at an address.
func (s *siteTest) get(ctx context.Context, address string) (version int, err error) {
	host, path, _ := strings.Cut(address, "/")
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, s.URL.GatewayRoot+"/"+path, nil)
	r.Host = host
	response, err := s.Bob.HTTP.Do(r)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if cache := response.Header.Get("Cache-Control"); err != nil || len(body) != sitePageBytes || !strings.Contains(cache, "max-age") {
		return 0, fmt.Errorf("%s: %s, %d bytes, cache %q, error %v: %.200q", address, response.Status, len(body), cache, err, body)
	}
	_, err = fmt.Sscan(string(body), &version)
	return version, err
}

// await waits until all addresses have a version, three times in a row.
func (s *siteTest) await(version int, addresses ...string) {
	s.t.Helper()
	eventually(s.t, time.Minute, fmt.Sprint("version ", version), func(ctx context.Context) error {
		for i := range 3 * len(addresses) {
			if got, err := s.get(ctx, addresses[i/3]); err != nil || got != version {
				return fmt.Errorf("%s has version %d, error %v", addresses[i/3], got, err)
			}
		}
		return nil
	})
}

// poll requests the addresses until stop is called. Any failure fails the test.
func (s *siteTest) poll(addresses []string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		n := 0
		for ; backoff.Sleep(ctx, 20*time.Millisecond); n++ {
			if _, err := s.get(ctx, addresses[n/3%len(addresses)]); err != nil && ctx.Err() == nil {
				s.t.Error(err)
				return
			}
		}
		s.t.Logf("%d requests", n)
	})
	s.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// The administrator acts for Alice, who may check a name only every five seconds.
const forAlice = "cluster-ctl --namespace alice "

func TestSiteStaysAvailable(t *testing.T) {
	t.Parallel()
	step := stopwatch(t)
	s := startSiteTest(t)
	all := append(s.followed, s.owned...)
	path := s.add(0, sitePageBytes, "")
	s.dns.Store("site.test", path)
	for _, user := range []*fixture.User{s.Alice, s.Bob} {
		user.Shell("cluster-ctl follow add site.test --wait --interval 24h --max-size 1MiB --origin " + s.Outside.Addr)
	}
	s.Admin.Shell(forAlice + "name publish www " + path)
	s.await(0, all...)
	handedOut := s.storeHandedOut()
	step("started")

	stop := s.poll(all)
	last := sized(4, 20)
	for version := 1; version <= last; version++ {
		path = s.add(version, sitePageBytes, "")
		s.dns.Store("site.test", path)
		s.Admin.Shell(forAlice + "name publish www " + path + ";" + forAlice + "follow check site.test")
		s.await(version, "site.test/")
	}
	s.await(last, all...)
	step("updated")

	absent := s.add(last+1, sitePageBytes, "--only-hash")
	s.Admin.Shell(forAlice + "name publish www " + absent)
	for _, failure := range [][2]string{{absent, "waiting for copies"}, {s.add(last+2, 3<<20, ""), "max-size"}, {"", "has no TXT record"}} {
		if s.dns.Store("site.test", cmp.Or(failure[0], path)); failure[0] == "" { // only the operator's follow outlasts the record
			s.Admin.Shell("cluster-ctl follow add site.test --wait")
			s.dns.Delete("site.test")
		}
		s.Admin.Shell(`until { ` + forAlice + `follow check site.test 2>&1 || true; } | grep '` + failure[1] + `'; do sleep 0.2; done`)
		s.await(last, all...)
	}
	s.Alice.Shell(`cluster-ctl follow ls | grep 'gateways serve ` + strings.TrimPrefix(path, "/ipfs/") + `'`)
	s.await(last, "site.test"+path+"/") // without a DNSLink, the host is a path gateway again
	stop()
	step("failed updates")

	s.checkLossOfPeers(path, handedOut)
	s.await(last, all...)
	step("restarted without a leader")
}

// storeHandedOut pins a database and a release, and returns the CIDs of its address, its head and the archive.
func (s *siteTest) storeHandedOut() []string {
	example, _ := filepath.Abs("../../examples/orbitdb/notes")
	return strings.Fields(s.Alice.Shell(`read -r address _ head _ <'` + example + `.txt'
		cluster-ctl add --format car --no-pin '` + example + `.car' >&2
		cluster-ctl orbitdb pin "$address" --head "$head" >&2
		mkdir out tool; echo >tool/a; archive=tool_v1.0.0_linux-amd64.tar.gz; tar -czf out/$archive tool
		cluster-ctl dist keygen --no-password release >&2
		root=$(cluster-ctl dist publish -Q --no-ipns --secret-key release.key out)
		echo "${address##*/} $head"; ipfs cat "$root/tool/v1.0.0/$archive.cid"`))
}

// checkLossOfPeers leaves one holder of path running, restarted after kill -9.
func (s *siteTest) checkLossOfPeers(path string, handedOut []string) {
	root, _ := api.DecodeCid(strings.TrimPrefix(path, "/ipfs/"))
	status, err := s.Alice.REST.Status(s.t.Context(), root, false)
	holder := slices.IndexFunc(s.Peers, func(p *fixture.Peer) bool { return status.PeerMap[p.ID.String()].Status == api.StatusPinned })
	if err != nil || holder < 0 || len(handedOut) != 3 {
		s.t.Fatal(status, handedOut, err)
	}
	for _, c := range handedOut { // both holders announce it, so either may be lost
		s.Outside.Shell(`until [ "$(ipfs routing findprovs -n 2 ` + c + ` | sort -u | wc -l)" = 2 ]; do sleep 0.2; done`)
	}
	s.Admin.Shell(`echo note | ipfs files write --create /note; cluster-ctl peers rm --warnings-only peer0 | grep 'MFS tree'`)
	for _, p := range s.Peers {
		p.Kill()
	}
	s.Peers[holder].Start()
	s.Peers[holder].Shell(`cluster-ctl peers rm --warnings-only ` + s.Peers[(holder+1)%3].ID.String() + ` | grep 'could not be checked'`)
}
