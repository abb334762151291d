package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestInitWithExternalNode checks that nothing is written if the node is unusable, and that its
// credentials are never written.
func TestInitWithExternalNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, password, _ := r.BasicAuth()
		switch command := strings.TrimPrefix(r.URL.Path, "/api/v0/"); {
		case password != "hidden":
			w.WriteHeader(http.StatusUnauthorized)
		case command == "version":
			_, _ = io.WriteString(w, `{"Version":"0.43.0"}`)
		case command == "id":
			_, _ = io.WriteString(w, `{"ID":"12D3KooWRzCqQ1YDQCmK2nnxoeDcXiHQEqz74jeuY2UyqHswXNgU"}`)
		default: // the query for the node's owner
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.WriteString(w, `{"Message":"path '`+r.FormValue("arg")+`' is not pinned","Type":"error"}`)
		}
	}))
	defer node.Close()
	for _, test := range []struct {
		args, auth, want string
		created          bool
	}{
		{"--node http://127.0.0.1:1", "", "connection refused", false},
		{"--node localhost:5001", "", "expected an address such as", false},
		{"--node http://ann:hidden@127.0.0.1:5001", "", "ipfs.node_auth", false},
		{"--node http://127.0.0.1:1 --ipfs-repo /srv", "", "cannot be combined with", false},
		{"--node " + node.URL, "", "rejected the credentials", false},
		{"--node " + node.URL, "ann:hidden", "CLUSTER_IPFS_NODE_AUTH", true},
	} {
		dir := filepath.Join(t.TempDir(), "peer")
		variables := map[string]string{}
		if test.auth != "" {
			variables["CLUSTER_IPFS_NODE_AUTH"] = test.auth
		}
		output, err := run(variables, append([]string{"init", "--dir", dir}, strings.Fields(test.args)...)...)
		if err != nil {
			output += err.Error()
		}
		if (err == nil) != test.created || !strings.Contains(output, test.want) || strings.Contains(output, "hidden") {
			t.Errorf("%s: %v\n%s", test.args, err, output)
		}
		settings, err := os.ReadFile(filepath.Join(dir, "service.json"))
		if (err == nil) != test.created || test.created != strings.Contains(string(settings), node.URL) || strings.Contains(string(settings), "hidden") {
			t.Errorf("%s: the settings are %s, %v", test.args, settings, err)
		}
	}
}
