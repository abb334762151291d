package main

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"

	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// loginAdvice records where the address and credentials came from, so that an error can say how to correct them.
type loginAdvice struct {
	defaultHost string        // the address in use, if no flag, variable or login gave one
	renewal     string        // the command that renews the saved login whose credentials are sent
	attempt     *logins.Login // what the command 'login' tried
}

// adviseLogin follows an error that logging in can correct with the way to do so.
func (p *program) adviseLogin(err error) {
	attempt := p.advice.attempt
	switch {
	case failedToDial(err, p.advice.defaultHost):
		p.Notef("  Start the peer on this machine, or connect to another with 'cluster-ctl login NAME --host ADDRESS'.")
	case !isPeerError(err):
	case attempt != nil && errors.Is(err, api.ErrNotFound):
		p.Notef("  A load balancer serves the REST API below /cluster; try --host %s", show.Sentence(balancerAddress(attempt.Host)))
	case api.CodeOf(err) != api.CodeUnauthorized:
	case attempt != nil && attempt.BasicAuth != "":
		p.Notef("  Check the user name and the password.")
	case attempt != nil:
		p.Notef("  Give a valid token, or add --user USER to log in with a password.")
	case p.advice.renewal != "":
		// The command is not wrapped, so that it can be copied.
		fmt.Fprintf(p.Err, "  The saved login was refused; renew it with:\n    %s\n", show.Sentence(p.advice.renewal))
	default:
		p.Notef("  Log in with 'cluster-ctl login NAME --host ADDRESS'; add --user USER for a password instead of a token.")
		if !p.Terminal {
			p.Notef("  In a script, use --basic-auth USER:PASSWORD, --token TOKEN or --cert FILE.")
		}
	}
}

// failedToDial reports whether err is a failure to connect to the multiaddr host, and not to another server.
func failedToDial(err error, host string) bool {
	var failed *net.OpError
	if !errors.As(err, &failed) || failed.Op != "dial" {
		return false
	}
	addr, err := manet.FromNetAddr(failed.Addr)
	return err == nil && addr.String() == host
}

// balancerAddress returns where the nginx configuration in deploy/ would serve the REST API of the first of hosts.
func balancerAddress(hosts string) string {
	host := splitHosts(hosts)[0]
	if !strings.Contains(host, "://") {
		host = "https://" + host
	}
	u, err := url.Parse(host)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") == "cluster" {
		return "https://BALANCER/cluster"
	}
	return u.Scheme + "://" + u.Host + "/cluster"
}

// renewalCommand returns the command line that saves login again with a new token or password. It has no secret.
func renewalCommand(name string, login logins.Login) string {
	words := []string{"cluster-ctl login", name, "--host", shellWord(login.Host)}
	add := func(needed bool, more ...string) {
		if needed {
			words = append(words, more...)
		}
	}
	user, _, hasPassword := strings.Cut(login.BasicAuth, ":")
	add(hasPassword, "--user", shellWord(user))
	add(login.ForceHTTP, "--force-http")
	add(login.ForceHTTP && login.HTTPS, "--https") // otherwise credentials imply it
	add(login.NoCheckCertificate, "--no-check-certificate")
	add(login.Cert != "", "--cert", shellWord(login.Cert))
	add(login.Key != "", "--key", shellWord(login.Key))
	add(login.Cert != "" && login.Token != "", "--token TOKEN") // with --cert, login does not ask for one
	add(login.Secret != "", "--secret HEX")
	return strings.Join(words, " ")
}

var plainShellWord = regexp.MustCompile(`^[\w@%+:,./-]+$`)

// shellWord quotes text for a POSIX shell, if necessary.
func shellWord(text string) string {
	if plainShellWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
