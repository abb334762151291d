package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func (l *loginTest) says(out, want string) {
	l.Helper()
	if !strings.Contains(out, want) {
		l.Errorf("no %q in: %s", want, out)
	}
}

func TestFailedLoginNamesTheRemedy(t *testing.T) {
	l := newLoginTest(t)
	a, balancer := l.server("a", (*httptest.Server).Start).URL, httptest.NewServer(http.NotFoundHandler())
	defer balancer.Close()
	l.says(l.run("login a --host "+balancer.URL+"/", "s3cr3t", 2, ""), "--host "+balancer.URL+"/cluster\n")
	l.says(l.run("login a --host "+a, "wrong", 2, "a/wrong"), "add --user USER to log in")
	l.says(l.run("login a --user ann --host "+a, "wrong", 2, "a/ann:wrong"), "Check the user name")
	l.says(l.run("pin ls --token wrong --host "+a, "", 2, "a/wrong"), "cluster-ctl login")
	l.says(l.run("login a --user ann", "s3cr3t", 1, ""), "no cluster is saved")
}

func TestLoginAfterPasswordChange(t *testing.T) {
	l := newLoginTest(t)
	a := l.server("a", (*httptest.Server).StartTLS).Listener.Addr().String()
	if err := logins.Update(t.Context(), l.path, func(f *logins.File) error {
		f.Clusters["a"] = logins.Login{Host: a, HTTPS: true, NoCheckCertificate: true, BasicAuth: "ann:s3cr3t-wrong"}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	renew := "login a --host " + a + " --user ann --no-check-certificate"
	l.says(l.run("version --cluster a", "", 2, "a/ann:s3cr3t-wrong"), "cluster-ctl "+renew+"\n")
	l.run(renew, "s3cr3t", 0, "a/ann:s3cr3t")

	t.Setenv("CLUSTER_CTL_HOST", l.server("b", (*httptest.Server).Start).URL)
	t.Setenv("CLUSTER_FORCE_HTTP", "true")
	l.run("login a --user ann", "s3cr3t2", 0, "a/ann:s3cr3t2")
	l.run("login a --user ann", "wrong", 2, "a/ann:wrong")
	l.run("version --cluster a --host "+a, "", 0, "a/ann:s3cr3t2")
	l.says(renewalCommand("a", logins.Login{Host: "[::1]:1", BasicAuth: "o'b:x", Secret: "ab"}), `'[::1]:1' --user 'o'\''b' --secret HEX`)
}

func TestNoLocalPeerSuggestsLogin(t *testing.T) {
	newLoginTest(t)
	stopped := httptest.NewServer(http.NotFoundHandler())
	stopped.Close()
	host := fmt.Sprint("/ip4/127.0.0.1/tcp/", stopped.Listener.Addr().(*net.TCPAddr).Port)
	for flags, want := range map[string]bool{"": true, "--host " + host: false, "--enc json": false} {
		var out strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		app := p.app()
		for _, flag := range app.Flags {
			if flag.Names()[0] == "host" {
				flag.(*cli.StringFlag).Value = host // a real peer may listen at the default
			}
		}
		err := app.RunContext(t.Context(), strings.Fields("cluster-ctl "+flags+" pin ls"))
		if p.report(err); err == nil || strings.Contains(out.String(), "cluster-ctl login") != want {
			t.Errorf("%q: %s", flags, &out)
		}
	}
}
