//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const (
	distanceRounds   = 7 // of small requests
	transferRounds   = 3
	distanceFileSize = 48 << 20 // of transfers whose rate is measured
	smallFileSize    = 4 << 10
)

// BenchmarkDistance measures requests between zones that are 80 ms apart, with the baseline release and with this tree.
// Times are medians in round trips, and rates are relative to plain TCP over the same links. Run it with
// -benchtime 1x.
func BenchmarkDistance(b *testing.B) {
	three, six := fixture.InZones(1, "a", "b", "c"), fixture.InZones(2, "a", "b", "c")
	for _, row := range []struct {
		name    string
		sites   []fixture.Site
		measure func(*distance)
	}{
		{"small", three, (*distance).smallRequests},
		{"five-voters", fixture.InZones(1, "a", "b", "c", "d", "e"), (*distance).smallRequests},
		{"directory", three, (*distance).directories},
		{"large", three, (*distance).largeFiles},
		{"far-holders", six, (*distance).farHolders},
		{"readers", three, (*distance).concurrentReaders},
		{"near-holder", fixture.InZones(3, "a", "b"), (*distance).nearHolder},
		{"memory", three, (*distance).manyTransfers},
	} {
		b.Run(row.name, func(b *testing.B) {
			paired(b, func(b *testing.B, program string) { row.measure(startDistance(b, program, row.sites)) })
		})
	}
	b.Run("limited", func(b *testing.B) {
		paired(b, func(b *testing.B, program string) { startDistance(b, program, three, composeMemory).largeFiles() })
	})
}

// distance is a private cluster in several zones. Requests go through a follower unless they say otherwise.
type distance struct {
	*fixture.Deployment
	b                *testing.B
	leader, follower *fixture.Peer
	files            int // numbers the generated content
}

// startDistance tags the fixture's zones as regions, in which each peer has a zone of its own.
func startDistance(b *testing.B, program string, sites []fixture.Site, env ...string) *distance {
	if program == "" {
		program = serviceBin
	}
	d := &distance{b: b, Deployment: fixture.Start(b, fixture.Options{Bin: filepath.Dir(program), Dir: workDir(b), Bare: true,
		Sites: sites, Link: regionLink, Env: slices.Concat([]string{"CLUSTER_ALLOCATOR_SPREAD_BY=region,zone"}, regionSettings, env),
		Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
			p.Env = append(p.Env, "CLUSTER_TAGS=region="+p.Zone.Name+",zone="+p.Name)
			setCongestionControl(d, p)
		}})}
	for begun := time.Now(); len(votingPeers(b.Context(), d.Peers)) < min(5, len(sites)) && time.Since(begun) < time.Minute; {
		pause(b.Context(), 250*time.Millisecond)
	}
	d.leader = d.Leader()
	d.follower = peersExcept(d.Deployment, d.leader.Zone.Peers()...)[0]
	b.ReportMetric(0, "ns/op")
	return d
}

func (d *distance) must(err error) {
	d.b.Helper()
	if err != nil {
		d.b.Fatal(err)
	}
}

// farPeers returns the peers outside the follower's zone.
func (d *distance) farPeers() []*fixture.Peer {
	return peersExcept(d.Deployment, d.follower.Zone.Peers()...)
}

// onHolders returns the options of an add with a copy on each of the peers, or the defaults without any.
func onHolders(holders ...*fixture.Peer) api.AddParams {
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = len(holders), len(holders)
	for _, p := range holders {
		params.UserAllocations = append(params.UserAllocations, p.ID)
	}
	return params
}

func (d *distance) addFile(through *fixture.Peer, size int64, holders ...*fixture.Peer) api.Cid {
	d.files++
	root, err := addThrough(d.b.Context(), through.REST, numberedNoise(d.files, size), onHolders(holders...))
	d.must(err)
	return root
}

// writeDirectory returns a new directory with small files, which are named by their numbers.
func (d *distance) writeDirectory(files int) string {
	dir := d.b.TempDir()
	for i := range files {
		d.files++
		content, err := io.ReadAll(numberedNoise(d.files, smallFileSize))
		d.must(err)
		d.must(os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), content, 0o600))
	}
	return dir
}

func (d *distance) addDirectory(dir string, holders ...*fixture.Peer) (root api.Cid) {
	d.must(d.follower.REST.AddPaths(d.b.Context(), client.Files{Paths: []string{dir}, Recursive: true}, onHolders(holders...),
		func(out api.AddedOutput) error { root = out.Cid; return nil }))
	return root
}

// get reads from a port of a peer, and requires at least the given size.
func (d *distance) get(p *fixture.Peer, method string, port int, path string, size int64) error {
	request, err := http.NewRequestWithContext(d.b.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
	if err != nil {
		return err
	}
	request.SetBasicAuth(fixture.AdminUser, fixture.AdminPassword)
	response, err := p.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if n, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK || n < size {
		return fmt.Errorf("%s: %s, %d of %d bytes, %v", path, response.Status, n, size, err)
	}
	return nil
}

func (d *distance) fromGateway(p *fixture.Peer, path string, size int64) error {
	return d.get(p, http.MethodGet, 8080, "/ipfs/"+path, size)
}

// medianTime returns the median time of some rounds. Each begins once the background work of the last has ended.
func (d *distance) medianTime(rounds int, work func(round int)) time.Duration {
	times := make([]time.Duration, rounds)
	for round := range times {
		pause(d.b.Context(), 250*time.Millisecond)
		begun := time.Now()
		work(round)
		times[round] = time.Since(begun)
	}
	slices.Sort(times)
	return times[rounds/2]
}

func (d *distance) reportRoundTrips(name string, took time.Duration) {
	d.b.ReportMetric(float64(took)/float64(2*regionLink.Delay), name+"-rtt")
}

// plainTCP returns the median time in which some bytes get from the follower to each of the peers at once. As
// between peers, all rounds use the same connections, so each begins with what TCP has learnt in the last.
func (d *distance) plainTCP(size int64, to ...*fixture.Peer) time.Duration {
	var transfers []func() error
	for _, p := range to {
		listener := p.Listen()
		defer listener.Close()
		out, in, err := connectTo(d.b.Context(), d.follower.Machine, p.IP, listener)
		d.must(err)
		defer out.Close()
		defer in.Close()
		transfers = append(transfers,
			func() error { _, err := io.Copy(out, numberedNoise(0, size)); return err },
			func() error { _, err := io.CopyN(io.Discard, in, size); return err })
	}
	return d.medianTime(transferRounds, func(int) {
		var running errgroup.Group
		for _, transfer := range transfers {
			running.Go(transfer)
		}
		d.must(running.Wait())
	})
}

// crossings returns the bytes that crossed between zones during some work, as a multiple of size.
func (d *distance) crossings(size int64, work func()) float64 {
	before := d.BytesBetweenZones()
	work()
	return float64(d.BytesBetweenZones()-before) / float64(size)
}

func (d *distance) smallRequests() {
	var root api.Cid
	d.addFile(d.leader, smallFileSize, d.Peers...) // opens the transfer connections
	d.addFile(d.follower, smallFileSize, d.Peers...)
	d.reportRoundTrips("add-leader", d.medianTime(distanceRounds, func(int) { d.addFile(d.leader, smallFileSize) }))
	d.reportRoundTrips("add", d.medianTime(distanceRounds, func(int) { root = d.addFile(d.follower, smallFileSize) }))
	d.reportRoundTrips("status", d.medianTime(distanceRounds, func(int) {
		_, err := d.follower.REST.Status(d.b.Context(), root, false)
		d.must(err)
	}))
}

// directories reads each directory once, so that the read cache has none of it.
func (d *distance) directories() {
	const rounds, files, many = distanceRounds, 200, 1000
	for _, read := range []struct {
		name, method string
		port         int
		path         string
		files        int64
	}{
		{"file", http.MethodGet, 8080, "/ipfs/%s/dir/7", 1},
		{"file-rest", http.MethodGet, 9094, "/content/file/ipfs/%s/dir/7", 1},
		{"tar", http.MethodGet, 8080, "/ipfs/%s?format=tar", files},
		{"tar-proxy", http.MethodPost, 9095, "/api/v0/get?arg=%s", files},
		{"tar-rest", http.MethodGet, 9094, "/content/tar/ipfs/%s", files},
	} {
		var roots [rounds]api.Cid
		for i := range roots {
			dir := d.writeDirectory(files)
			if read.files == 1 {
				parent := d.b.TempDir()
				d.must(os.Rename(dir, filepath.Join(parent, "dir")))
				dir = parent
			}
			roots[i] = d.addDirectory(dir, d.farPeers()...)
		}
		d.reportRoundTrips(read.name, d.medianTime(rounds, func(i int) {
			d.must(d.get(d.follower, read.method, read.port, fmt.Sprintf(read.path, roots[i]), read.files*smallFileSize))
		}))
	}
	var dirs [distanceRounds]string
	for i := range dirs {
		dirs[i] = d.writeDirectory(many)
	}
	// Like plainTCP, all rounds use one connection. With changing holders, some would begin in slow start.
	took := d.medianTime(len(dirs), func(i int) { d.addDirectory(dirs[i], d.follower, d.leader) })
	d.b.ReportMetric(took.Seconds(), "add-1000-s")
	d.reportRoundTrips("add-1000-beyond-tcp", took-d.plainTCP(many*smallFileSize, d.leader))
}

func (d *distance) largeFiles() {
	var roots [transferRounds]api.Cid
	toBoth, toOne := d.plainTCP(distanceFileSize, d.farPeers()...), d.plainTCP(distanceFileSize, d.leader)
	d.b.ReportMetric(8*distanceFileSize/toOne.Seconds()/1e6, "tcp-Mbit/s")
	add := d.medianTime(len(roots), func(i int) { roots[i] = d.addFile(d.follower, distanceFileSize, d.farPeers()...) })
	d.b.ReportMetric(float64(toBoth)/float64(add), "add/tcp")
	read := d.medianTime(len(roots), func(i int) { d.must(d.fromGateway(d.follower, roots[i].String(), distanceFileSize)) })
	d.b.ReportMetric(float64(toOne)/float64(read), "read/tcp")
}

// farHolders adds a file with two holders in each of the two other zones.
func (d *distance) farHolders() {
	const size = 16 << 20
	d.b.ReportMetric(d.crossings(2*size, func() { d.addFile(d.follower, size, d.farPeers()...) }), "crossings/zone")
}

func (d *distance) concurrentReaders() {
	const size = 16 << 20
	root := d.addFile(d.follower, size, d.farPeers()...)
	d.b.ReportMetric(d.crossings(size, func() {
		var readers errgroup.Group
		for range 8 {
			readers.Go(func() error { return d.fromGateway(d.follower, root.String(), size) })
		}
		d.must(readers.Wait())
	}), "fetches")
}

// nearHolder reads and copies files that have a holder in each region. The traffic includes the cluster's own.
func (d *distance) nearHolder() {
	const size, files = 8 << 20, 10
	near, far := slices.DeleteFunc(d.follower.Zone.Peers(), func(p *fixture.Peer) bool { return p == d.follower })[0], d.leader
	var roots [files]api.Cid
	for i := range roots {
		roots[i] = d.addFile(near, size, near, far)
	}
	d.b.ReportMetric(100*d.crossings(files*size, func() {
		for _, root := range roots {
			d.must(d.fromGateway(d.follower, root.String(), size))
		}
	}), "read-far-%")
	d.b.ReportMetric(100*d.crossings(files*size, func() {
		for _, root := range roots {
			_, err := d.follower.REST.Pin(d.b.Context(), root, onHolders(near, far, d.follower).PinOptions)
			d.must(err)
			_, err = d.follower.REST.WaitFor(d.b.Context(), root, api.StatusPinned, 3, 50*time.Millisecond)
			d.must(err)
		}
	}), "copy-far-%")
}

// manyTransfers reports the peak memory of the follower and of the holders with 64 adds at once, and after a restart
// with 64 reads.
func (d *distance) manyTransfers() {
	const size = 4 << 20
	var roots [64]api.Cid
	concurrently := func(name string, transfer func(i int) error) {
		proc := func(p *fixture.Peer, file string) string { return fmt.Sprintf("/proc/%d/%s", p.PID(), file) }
		peak := func(p *fixture.Peer) float64 { return float64(procField(d.b, proc(p, "status"), "VmHWM:", 0) >> 10) }
		for _, p := range d.Peers {
			d.must(os.WriteFile(proc(p, "clear_refs"), []byte("5"), 0)) // resets VmHWM
		}
		var transfers errgroup.Group
		for i := range roots {
			transfers.Go(func() error { return transfer(i) })
		}
		d.must(transfers.Wait())
		d.b.ReportMetric(peak(d.follower), name+"-peak-MiB")
		d.b.ReportMetric(max(peak(d.farPeers()[0]), peak(d.farPeers()[1])), name+"-holder-peak-MiB")
	}
	patient, err := client.New(client.Config{Addrs: []string{"http://127.0.0.1:9094"}, User: fixture.AdminUser,
		Password: fixture.AdminPassword, HTTPClient: d.follower.HTTP})
	d.must(err)
	concurrently("adds", func(i int) (err error) {
		roots[i], err = addThrough(d.b.Context(), patient, numberedNoise(i, size), onHolders(d.farPeers()...))
		return err
	})
	for _, p := range d.Peers {
		p.Restart()
	}
	pause(d.b.Context(), 5*time.Second) // until all have reported
	concurrently("reads", func(i int) error { return d.fromGateway(d.follower, roots[i].String(), size) })
}
