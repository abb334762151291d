package webhook

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The tests in this file open no connection.

func allowing(ranges ...string) (f Filter) {
	for _, text := range ranges {
		f.Allow = append(f.Allow, netip.MustParsePrefix(text))
	}
	return f
}

func TestFilterPermits(t *testing.T) {
	for _, c := range []struct {
		filter          Filter
		permit, refused string
	}{
		{Filter{},
			"1.1.1.1 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255 2606:4700::1 ::ffff:1.1.1.1 64:ff9b::101:101",
			"0.0.0.0 0.1.2.3 10.0.0.1 100.64.0.1 100.100.100.200 127.0.0.1 127.255.255.254 168.63.129.16 169.254.169.254 172.16.0.1 172.31.255.255 " +
				"192.0.0.192 192.0.2.1 192.88.99.1 192.168.1.1 198.18.0.1 198.51.100.1 203.0.113.1 224.0.0.1 240.0.0.1 255.255.255.255 " +
				":: ::1 ::1%lo ::7f00:1 ::ffff:127.0.0.1 ::ffff:10.0.0.1 ::ffff:0:a00:1 64:ff9b::7f00:1 64:ff9b::a9fe:a9fe 64:ff9b:1::101:101 100::1 " +
				"2001::1 2001:db8::1 2001:db8::1%eth0 2002:7f00:1::1 2002:101:101::1 3fff::1 fc00::1 fd00:ec2::254 fe80::1 fe80::1%eth0 fec0::1 ff02::1"},
		{allowing("10.1.0.0/16", "127.0.0.1/32", "fd00:1::/32"),
			"1.1.1.1 10.1.2.3 ::ffff:10.1.2.3 127.0.0.1 fd00:1::5",
			"10.2.0.1 127.0.0.2 ::1 0.0.0.0 169.254.169.254 fd00:2::1"},
		{allowing("::/0"), "::1 fe80::1", "127.0.0.1 ::ffff:127.0.0.1 64:ff9b::7f00:1"},
	} {
		for want, list := range map[bool]string{true: c.permit, false: c.refused} {
			for text := range strings.FieldsSeq(list) {
				addr := netip.MustParseAddr(text)
				err := c.filter.control("tcp", netip.AddrPortFrom(addr, 443).String(), nil)
				if c.filter.Permits(addr) != want || errors.Is(err, errNotPermitted) == want {
					t.Errorf("%v: %s: permitted should be %t; control: %v", c.filter.Allow, text, want, err)
				}
			}
		}
	}
	if f := allowing("0.0.0.0/0", "::/0"); f.Permits(netip.Addr{}) || f.control("tcp", "app.example:443", nil) == nil {
		t.Error("something that is not an address is permitted")
	}
}

func TestFilterChecksURLs(t *testing.T) {
	loopback := allowing("127.0.0.1/32")
	for text, want := range map[string][2]bool{ // whether it is accepted by default, and with loopback
		"https://app.example/a":           {true, true},
		"https://1.1.1.1/":                {true, true},
		"http://127.0.0.1:8080/":          {false, true},
		"http://LocalHost.:8080/":         {false, true},
		"http://app.localhost/":           {false, true},
		"http://[::ffff:127.0.0.1]/":      {false, true},
		"http://[::1]/":                   {false, false},
		"http://[fe80::1%25eth0]/":        {false, false},
		"http://169.254.169.254/metadata": {false, false},
	} {
		for i, filter := range []Filter{{}, loopback} {
			if err := filter.CheckURL(text); (err == nil) != want[i] || err != nil && !errors.Is(err, api.ErrInvalid) {
				t.Errorf("%v: %s: %v", filter.Allow, text, err)
			}
		}
	}
}

// FuzzFilter compares the filter with the standard library's classes of addresses, in every form of an address.
func FuzzFilter(f *testing.F) {
	f.Add([]byte{10, 0, 0, 1})
	f.Add(netip.MustParseAddr("fd00::1").AsSlice())
	f.Fuzz(func(t *testing.T, data []byte) {
		addr, ok := netip.AddrFromSlice(data)
		if !ok {
			return
		}
		permitted := Filter{}.Permits(addr)
		if plain := addr.Unmap(); permitted && (plain.IsPrivate() || !plain.IsGlobalUnicast()) {
			t.Errorf("%s is permitted", addr)
		}
		for _, prefix := range []string{"::ffff:", "64:ff9b::"} {
			if addr.Is4() && (Filter{}).Permits(netip.MustParseAddr(prefix+addr.String())) != permitted {
				t.Errorf("%s%s differs from its IPv4 form", prefix, addr)
			}
		}
	})
}
