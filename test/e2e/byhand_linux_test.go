//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const faultUsage = `usage: fault COMMAND
  cut ZONE|PEER                       drop all its packets
  lose PEER PERCENT                   drop some of its packets
  heal                                undo cut and lose
  link ZONE ZONE DELAY PERCENT MBITS  set delay each way, loss and rate (0: no limit)
  bytes                               print the bytes sent between zones
  freeze|thaw PEER                    block or allow writes to its disk; needs DISKS=1
  renumber|kill|restart PEER`

// TestDeploymentByHand keeps a deployment running until it is interrupted. It reads SITES, IPV6, DISKS and SETTINGS.
func TestDeploymentByHand(t *testing.T) {
	if os.Getenv("BY_HAND") == "" {
		t.Skip("run 'make deployment'")
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	begun, options := time.Now(), optionsByHand(t)
	d := fixture.Start(t, options)
	fmt.Printf("Caddy: %s\nDNS records: %s\n", d.Caddy.IP, d.ZoneFile())
	machines := []*fixture.Machine{d.Admin.Machine, d.Alice.Machine, d.Bob.Machine, d.Outside.Machine}
	for _, p := range d.Peers {
		machines = append(machines, p.Machine)
	}
	for _, m := range append(machines, d.NewPeer("spare").Machine, d.Balancer, d.Caddy) {
		fmt.Printf("shell on %s: %s\n", m.IP, m.Wrapper("bash"))
	}
	requests := serveFaults(ctx, t, d)
	fmt.Printf("%+v\noutside Kubo: %s\nlogin: %s:%s\nready after %.1f s; end it with Ctrl-C or kill %d\n",
		d.URL, d.Outside.Addr, fixture.AdminUser, fixture.AdminPassword, time.Since(begun).Seconds(), os.Getpid())
	for {
		select {
		case r := <-requests:
			r.done <- injectFault(d, options.Disks, r.words, r.out)
		case <-ctx.Done():
			return
		}
	}
}

// optionsByHand has a peer for each word of SITES: ZONE, ZONE/nat or ZONE/cloud. Zones and NAT get the manual's settings.
func optionsByHand(t *testing.T) fixture.Options {
	options := fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), ClusterUsers: true, Domains: true,
		Link: regionLink, IPv6: os.Getenv("IPV6") != "", Disks: os.Getenv("DISKS") != ""}
	for word := range strings.FieldsSeq(os.Getenv("SITES")) {
		zone, nat, _ := strings.Cut(word, "/")
		site, ok := map[string]fixture.Site{"": {}, "nat": {NAT: word}, "cloud": {OneToOneNAT: true}}[nat]
		if !ok {
			t.Fatalf("SITES: %q is not ZONE, ZONE/nat or ZONE/cloud", word)
		}
		site.Zone = zone
		options.Sites = append(options.Sites, site)
	}
	options.Prepare = func(d *fixture.Deployment, p *fixture.Peer) {
		if len(d.Zones) > 1 {
			p.Env = append(p.Env, regionSettings...)
		}
		switch {
		case p.IP == p.PublicIP():
		case options.Sites[slices.Index(d.Peers, p)].OneToOneNAT:
			p.Env = append(p.Env, "CLUSTER_CLUSTER_ANNOUNCE=/ip4/"+p.PublicIP()+"/tcp/9096")
		default:
			p.Env = append(p.Env, "CLUSTER_CLUSTER_CONNECT_ALL=true")
		}
		p.Env = append(p.Env, strings.Fields(os.Getenv("SETTINGS"))...)
	}
	return options
}

// faultRequest carries a command to the test's goroutine, which alone may call the fixture.
type faultRequest struct {
	words []string
	out   io.Writer
	done  chan error
}

// serveFaults writes the script "fault", and returns the commands that it gets.
func serveFaults(ctx context.Context, t *testing.T, d *fixture.Deployment) <-chan faultRequest {
	script, requests := filepath.Join(d.Dir, "fault"), make(chan faultRequest)
	listener, err := net.Listen("unix", script+".sock")
	if err == nil {
		err = os.WriteFile(script, []byte("#!/bin/sh\n"+
			`exec curl -q -s --fail-with-body --unix-socket "$0.sock" --data-urlencode "words=$*" http://localhost`+"\n"), 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := faultRequest{strings.Fields(r.FormValue("words")), w, make(chan error)}
		select {
		case requests <- request:
			if err := <-request.done; err != nil {
				http.Error(w, err.Error()+"\n"+faultUsage, http.StatusBadRequest)
			}
		case <-ctx.Done():
		}
	})}
	go func() { _ = server.Serve(listener) }() // it fails when it is closed
	t.Cleanup(func() { server.Close() })
	fmt.Printf("faults: %s\n%s\n", script, faultUsage)
	return requests
}

func injectFault(d *fixture.Deployment, disks bool, words []string, out io.Writer) error {
	commands := map[string]func(){"heal": d.Heal, "bytes": func() { printZoneBytes(d, out) }}
	zones := map[string]*fixture.Zone{}
	for _, z := range d.Zones {
		zones[z.Name], commands["cut "+z.Name] = z, z.CutOff
	}
	for _, p := range d.Peers {
		commands["cut "+p.Name], commands["kill "+p.Name] = p.CutOff, p.Kill
		commands["restart "+p.Name] = func() { p.Kill(); p.Start() }
		commands["renumber "+p.Name] = func() { p.Renumber(); fmt.Fprintln(out, p.PublicIP(), p.IP6) }
		if disks {
			commands["freeze "+p.Name], commands["thaw "+p.Name] = p.FreezeDisk, p.ThawDisk
		}
		if len(words) == 3 && words[0] == "lose" && words[1] == p.Name {
			share, err := parseShare(words[2])
			if err == nil {
				p.Lose(share)
			}
			return err
		}
	}
	if len(words) == 6 && words[0] == "link" && zones[words[1]] != nil && zones[words[2]] != nil && words[1] != words[2] {
		delay, badDelay := time.ParseDuration(words[3])
		loss, badLoss := parseShare(words[4])
		mbits, badRate := strconv.ParseFloat(words[5], 64)
		err := errors.Join(badDelay, badLoss, badRate)
		if err == nil {
			zones[words[1]].SetLink(zones[words[2]], fixture.Link{Delay: delay, Loss: loss, Rate: mbits * 1e6 / 8})
		}
		return err
	}
	command, ok := commands[strings.Join(words, " ")]
	if !ok {
		return errors.New("no such command, zone or peer")
	}
	command()
	return nil
}

func parseShare(percent string) (float64, error) {
	if n, err := strconv.ParseFloat(strings.TrimSuffix(percent, "%"), 64); err == nil && n >= 0 && n <= 100 {
		return n / 100, nil
	}
	return 0, fmt.Errorf("%q is not a percentage", percent)
}

func printZoneBytes(d *fixture.Deployment, out io.Writer) {
	for _, from := range d.Zones {
		for _, to := range d.Zones {
			if from != to {
				fmt.Fprintln(out, from.Name, to.Name, from.BytesTo(to))
			}
		}
	}
}
