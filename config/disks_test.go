package config

import (
	"errors"
	"strings"
	"testing"
)

func TestDisks(t *testing.T) {
	for _, test := range []struct{ disks, node, problem string }{
		{disks: "/mnt/a,/mnt/ab/"},
		{disks: "mnt/a", problem: "not an absolute path"},
		{disks: "/mnt/a,/mnt/a/", problem: "the same as"},
		{disks: "/mnt/a/b,/mnt/a", problem: "inside it"},
		{disks: "/mnt/a", node: "http://127.0.0.1:5001", problem: "ipfs.disks: applies only to an embedded node"},
	} {
		c := New()
		c.IPFSDisks, c.IPFSNode = strings.Split(test.disks, ","), test.node
		if err := errors.Join(c.Validate()...); (err == nil) != (test.problem == "") || err != nil && !strings.Contains(err.Error(), test.problem) {
			t.Errorf("%s: got %v, want %q", test.disks, err, test.problem)
		}
	}
}
