package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func loadAssignments(t *testing.T, assignments string) (Effective, error) {
	t.Helper()
	flags, err := ParseAssignments(strings.Fields(assignments))
	if err != nil {
		t.Fatal(err)
	}
	return Load(filepath.Join(t.TempDir(), "service.json"), func(string) (string, bool) { return "", false }, flags)
}

func TestShared(t *testing.T) {
	const gateway = "ipfs.gateway_listen=/ip4/127.0.0.1/tcp/8080 "
	for _, tc := range []struct{ a, b, differs string }{
		{"", "replication.max=3", "replication.max"},
		{"", "replication.max=3 cluster.may_differ=replication.max", ""},
		{"", "replication.max=2 unpins.window=60m peername=other ipfs.storage_max=1TB", ""},
		{"repair.bytes_per_second=50MB", "repair.bytes_per_second=50000001", "repair.bytes_per_second"},
		{"ipfs.source_gateways=https://a.example", "", "ipfs.source_gateways"},
		{"ipfs.source_gateways=https://a.example", "ipfs.source_gateways=https://b.example", "ipfs.source_gateways"},
		{"ipfs.source_gateways=https://me:one@a.example", "ipfs.source_gateways=https://me:two@a.example", ""},
		{"ipfs.source_gateways=https://a.example", "ipfs.node=http://127.0.0.1:5001", ""},
		{"allocator.spread_by=zone,rack", "allocator.spread_by=rack,zone", "allocator.spread_by"},
		{"webhooks.allow=10.0.0.1,10.1.0.0/16", "webhooks.allow=10.1.0.0/16,10.0.0.1/32", ""},
		{"http.users=ann:first-password", "http.users=ann:other-password", ""},
		{"http.users=ann:first-password", "http.users=bob:first-password", "http.users"},
		{"http.users=ann:first-password", "", ""},
		{gateway + "ipfs.gateway_trustless=true", gateway, "ipfs.gateway_trustless"},
		{gateway + "ipfs.gateway_trustless=true", "", ""},
		{gateway + "ipfs.gateway_denylists=/a", gateway + "ipfs.gateway_denylists=/b", ""},
		{gateway + "ipfs.gateway_denylists=/a", gateway, "ipfs.gateway_denylists"},
	} {
		a, errA := loadAssignments(t, tc.a)
		b, errB := loadAssignments(t, tc.b)
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		differs := ""
		for key, value := range a.Shared() {
			if other, ok := b.Shared()[key]; ok && other != value {
				differs += key
			}
		}
		if differs != tc.differs {
			t.Errorf("%q and %q differ in %q, want %q", tc.a, tc.b, differs, tc.differs)
		}
	}
	if _, err := loadAssignments(t, "cluster.may_differ=replication.mn"); err == nil || !strings.Contains(err.Error(), "not a setting") {
		t.Errorf("a misspelled key: %v", err)
	}
}
