package source

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source/fake"
)

// TestPages checks that no pin is lost between two pages, whatever the creation times.
func TestPages(t *testing.T) {
	const count = 3500
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, created := range map[string]func(i int) time.Time{
		"one a second":                   func(i int) time.Time { return begin.Add(time.Duration(i) * time.Second) },
		"many in one instant":            func(i int) time.Time { return begin.Add(time.Duration(i/700) * time.Second) },
		"many in one second, one by one": func(i int) time.Time { return begin.Add(time.Duration(i) * time.Microsecond) },
	} {
		t.Run(name, func(t *testing.T) {
			var pins []fake.Pin
			for i := range count {
				pins = append(pins, fake.Pin{Cid: fmt.Sprint("pin ", i), Created: created(i)})
			}
			s, err := Open(t.Context(), fake.Service(t, "secret", pins), "secret")
			if err != nil {
				t.Fatal(err)
			}
			seen := map[string]bool{}
			for pin, err := range s.Pins {
				if err != nil {
					t.Fatal(err)
				}
				seen[pin.Text] = true
			}
			if len(seen) != count {
				t.Errorf("%d of %d pins came", len(seen), count)
			}
		})
	}
	// More than a page of pins with one timestamp cannot be listed, which is reported.
	pins := make([]fake.Pin, count)
	s, err := Open(t.Context(), fake.Service(t, "secret", pins), "secret")
	if err != nil {
		t.Fatal(err)
	}
	for _, err = range s.Pins {
	}
	if err == nil || !strings.Contains(err.Error(), "lists only 1000") {
		t.Errorf("an incomplete list ended with %v", err)
	}
}

func TestAddresses(t *testing.T) {
	for in, want := range map[string]string{
		"http://127.0.0.1:5001":                "http://127.0.0.1:5001",
		"127.0.0.1:5001":                       "http://127.0.0.1:5001",
		"/ip4/127.0.0.1/tcp/5001":              "http://127.0.0.1:5001",
		"https://kubo.example/api/v0/":         "https://kubo.example",
		"https://api.pinning.example/psa/pins": "https://api.pinning.example/psa",
		"/unix/run/ipfs.sock":                  "",
		"ftp://x":                              "",
	} {
		got, err := parseAddress(in)
		if (err == nil) != (want != "") || err == nil && got.String() != want {
			t.Errorf("%s: %v (%v), want %q", in, got, err, want)
		}
	}
	if got := reachable([]string{"/ip4/127.0.0.1/tcp/4001/p2p/x", fake.Address, strings.Replace(fake.Address, "127.0.0.1", "10.0.0.1", 1),
		strings.Replace(fake.Address, "127.0.0.1", "10.0.0.2", 1), strings.Replace(fake.Address, "127.0.0.1", "8.8.8.8", 1)}, false); len(got) != 2 {
		t.Errorf("origins are %v, want one of each network", got)
	}
}
