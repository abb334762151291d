package main

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

func globalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "cluster", EnvVars: []string{"CLUSTER_CTL_CLUSTER"}, DefaultText: "the current one",
			Usage: "use the cluster that 'cluster-ctl login' saved as `NAME`"},
		&cli.StringFlag{Name: "host", Aliases: []string{"l"}, Value: client.DefaultAddr, EnvVars: []string{"CLUSTER_CTL_HOST"},
			Usage: "comma-separated `ADDRESSES` of peers, tried in order: multiaddrs, URLs or HOST:PORT"},
		&cli.StringFlag{Name: "secret", EnvVars: []string{"CLUSTER_CTL_SECRET"},
			Usage: "the peer's restapi.libp2p_secret, as `HEX`; used for --host addresses that end in /p2p/ID"},
		&cli.BoolFlag{Name: "https", Aliases: []string{"s"}, Usage: "connect with TLS, except to --host addresses that specify http"},
		&cli.BoolFlag{Name: "no-check-certificate", Usage: "skip TLS certificate verification (insecure; for testing only)"},
		&cli.StringFlag{Name: "cert", Usage: "authenticate with the client certificate in this PEM `FILE`; implies --https unless --force-http is set"},
		&cli.StringFlag{Name: "key", Usage: "PEM `FILE` with the client certificate's key (default: the --cert file)"},
		&cli.StringFlag{Name: "encoding", Aliases: []string{"enc"}, Value: "text", Usage: "output `FORMAT`: text, json, or for listings csv"},
		&cli.BoolFlag{Name: "compat", Usage: "print output as ipfs-cluster-ctl does; also enabled when the program is run under that name"},
		&cli.GenericFlag{Name: "timeout", Aliases: []string{"t"}, Value: new(seconds), Usage: "request timeout in `SECONDS` (0: no limit); does not apply to uploads, or to a listing once it has begun"},
		&cli.BoolFlag{Name: "debug", Aliases: []string{"d"}, Usage: "log each HTTP request to stderr"},
		&cli.BoolFlag{Name: "consistent", Usage: "make reads include every write that any peer has acknowledged; needs a leader"},
		&cli.BoolFlag{Name: "local-read", Usage: "read the peer's own pinset, which may lack recent writes; needs no leader"},
		&cli.Uint64Flag{Name: "wait-index",
			Usage: "before reading, wait until the peer has applied this log `INDEX`, such as one returned by a write"},
		&cli.StringFlag{Name: "basic-auth", EnvVars: []string{"CLUSTER_CREDENTIALS"},
			Usage: "authenticate as `USER:PASSWORD`, or set $CLUSTER_CREDENTIALS_FILE to a file that has them; " +
				"implies --https unless --force-http is set"},
		&cli.StringFlag{Name: "token", EnvVars: []string{"CLUSTER_TOKEN"},
			Usage: "authenticate with an API token or access `TOKEN`; implies --https unless --force-http is set"},
		&cli.StringFlag{Name: "namespace", EnvVars: []string{namespaceVariable},
			Usage: "act in the namespace `NAME`; a token without the scope admin can name only its own", DefaultText: "the token's namespace, or the one named default"},
		&cli.BoolFlag{Name: "force-http", Aliases: []string{"f"}, EnvVars: []string{"CLUSTER_FORCE_HTTP"}, Usage: "send credentials over plain HTTP, which is otherwise refused for another host"},
	}
}

// before applies the global flags and the saved login. It runs before every command.
func (p *program) before(c *cli.Context) error {
	if err := p.setEncoding(c); err != nil {
		return err
	}
	if err := p.applyLogin(c); err != nil {
		return err
	}
	if !c.IsSet("host") {
		p.advice.defaultHost = c.String("host")
	}
	return p.connect(c)
}

// splitHosts returns the addresses in a value of --host.
func splitHosts(list string) (addrs []string) {
	for addr := range strings.SplitSeq(list, ",") {
		addrs = append(addrs, strings.TrimSpace(addr))
	}
	return addrs
}

// connect builds the API client from the global flags.
func (p *program) connect(c *cli.Context) error {
	config := client.Config{Addrs: splitHosts(c.String("host")), HTTPS: c.Bool("https"), Timeout: timeoutFlag(c), ForceHTTP: c.Bool("force-http"),
		Read: api.ReadPoint{Consistent: c.Bool("consistent"), Index: c.Uint64("wait-index"), Local: c.Bool("local-read")}}
	var err error
	if config.Token, err = syntax.Token(c.String("token")); err != nil {
		return usagef("--token: %v", err)
	}
	if config.Namespace, err = namespaceFlag(c); err != nil {
		return err
	}
	config.Secret, err = hex.DecodeString(strings.TrimSpace(strings.TrimPrefix(c.String("secret"), "\ufeff")))
	if err != nil || len(config.Secret) != 0 && len(config.Secret) != 32 {
		return usagef("--secret: expected 64 hexadecimal digits, the value of the peer's restapi.libp2p_secret")
	}
	credentials, err := basicAuth(c)
	if err != nil {
		return err
	}
	if credentials == "" && config.Token == "" && (c.IsSet("basic-auth") || c.IsSet("token")) && os.Getenv("CLUSTER_CREDENTIALS_FILE") != "" {
		p.warn("CLUSTER_CREDENTIALS_FILE is ignored, because empty credentials or an empty token are given; unset CLUSTER_CREDENTIALS and CLUSTER_TOKEN to use the file")
	}
	if credentials != "" {
		config.User, config.Password, _ = strings.Cut(credentials, ":")
		if config.User == "" {
			return usagef("--basic-auth has no user name; use USER:PASSWORD")
		}
	}
	p.apiTokenID, p.hasAPIToken = tokenID(cmp.Or(config.Token, config.Password))
	if (config.User != "" || config.Token != "" || c.IsSet("cert")) && !c.Bool("force-http") {
		config.HTTPS = true
	}
	if config.TLS, err = p.tlsConfig(c); err != nil {
		return err
	}
	if c.Bool("debug") {
		config.HTTPClient = p.debugClient(config)
	}
	if p.cluster, err = client.New(config); err != nil && !usesLogin(c) && c.Args().First() != "login" {
		config.User, config.Token = "", "" // help works even where credentials are refused
		p.cluster, err = client.New(config)
	}
	if err != nil {
		if strings.Contains(c.String("host"), "@") { // do not quote the address: it may contain part of a password
			return usagef("--host: invalid address; pass the user and password with --basic-auth, not in the address")
		}
		return usagef("--host: %v", err)
	}
	return nil
}

// basicAuth returns USER:PASSWORD from the flag, the environment or a file. The file may be the
// peer's http.users file, in which case its first user is used.
func basicAuth(c *cli.Context) (string, error) {
	path := os.Getenv("CLUSTER_CREDENTIALS_FILE")
	if c.IsSet("basic-auth") || c.IsSet("token") || path == "" {
		return strings.TrimRight(strings.TrimPrefix(c.String("basic-auth"), "\ufeff"), "\r\n"), nil // a space may belong to the password
	}
	text, err := textfile.ReadFile(path)
	if err != nil {
		return "", usagef("CLUSTER_CREDENTIALS_FILE: %v", err)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		return "", usagef("CLUSTER_CREDENTIALS_FILE: %s is JSON; use a file that contains user:password", path)
	}
	users, _ := syntax.Credentials(text)
	if len(users) == 0 {
		return "", nil
	}
	first := users[0].Text
	if before, after, ok := strings.Cut(first, ","); ok && strings.Contains(after, ":") {
		first = before
	}
	return strings.TrimSpace(first), nil
}

func timeoutFlag(c *cli.Context) time.Duration {
	if s, ok := c.Generic("timeout").(*seconds); ok {
		return time.Duration(*s)
	}
	return 0
}

// debugClient returns an HTTP client that logs every request.
func (p *program) debugClient(config client.Config) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = config.TLS
	return &http.Client{
		Transport:     &debugTransport{next: transport, out: p.Err},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// debugTransport logs one line per request. It omits headers, which may contain credentials.
type debugTransport struct {
	next http.RoundTripper
	out  io.Writer
}

// RoundTrip implements http.RoundTripper.
func (d *debugTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	began := time.Now()
	resp, err := d.next.RoundTrip(r)
	outcome := ""
	if err != nil {
		outcome = err.Error()
	} else {
		outcome = resp.Status + " (request " + resp.Header.Get("X-Request-Id") + ")"
	}
	fmt.Fprintf(d.out, "%s %s: %s after %s\n", r.Method, r.URL.Redacted(), show.Sentence(outcome), time.Since(began).Round(time.Millisecond))
	return resp, err
}
