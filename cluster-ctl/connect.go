package main

import (
	"cmp"
	"crypto/tls"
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
		&cli.StringFlag{Name: "host", Aliases: []string{"l"}, Value: client.DefaultAddr, EnvVars: []string{"CLUSTER_CTL_HOST"}, Usage: "`ADDRESSES` of peers, multiaddrs, URLs or HOST:PORT, joined by commas, tried in order"},
		&cli.StringFlag{Name: "secret", EnvVars: []string{"CLUSTER_CTL_SECRET"}, Usage: "`SECRET` of restapi.libp2p_secret, for addresses of --host that end in /p2p/ID"},
		&cli.BoolFlag{Name: "https", Aliases: []string{"s"}, Usage: "use TLS"},
		&cli.BoolFlag{Name: "no-check-certificate", Usage: "accept any certificate (for tests: it makes TLS worthless)"},
		&cli.StringFlag{Name: "cert", Usage: "PEM `FILE` with a certificate that stands for a password; uses TLS"},
		&cli.StringFlag{Name: "key", Usage: "PEM `FILE` with its key; default: the file of --cert"},
		&cli.StringFlag{Name: "encoding", Aliases: []string{"enc"}, Value: "text", Usage: "`FORMAT` of the output: text or json"},
		&cli.BoolFlag{Name: "compat", Usage: "answer as ipfs-cluster-ctl does; a link to this program with that name does, too"},
		&cli.GenericFlag{Name: "timeout", Aliases: []string{"t"}, Value: new(seconds), Usage: "`SECONDS` to wait for an answer; 0: no limit"},
		&cli.BoolFlag{Name: "debug", Aliases: []string{"d"}, Usage: "tell on the error stream what is asked of whom"},
		&cli.BoolFlag{Name: "consistent", Usage: "show all that any peer acknowledged before; needs a leader"},
		&cli.Uint64Flag{Name: "wait-index", Usage: "show all up to this log `INDEX`, such as that of a write; waits for it"},
		&cli.StringFlag{Name: "basic-auth", EnvVars: []string{"CLUSTER_CREDENTIALS"}, Usage: "`USER:PASSWORD`, or in the file that $CLUSTER_CREDENTIALS_FILE names; uses TLS unless --force-http"},
		&cli.StringFlag{Name: "token", EnvVars: []string{"CLUSTER_TOKEN"}, Usage: "access `TOKEN`; uses TLS unless --force-http"},
		&cli.BoolFlag{Name: "force-http", Aliases: []string{"f"}, EnvVars: []string{"CLUSTER_FORCE_HTTP"}, Usage: "send credentials without TLS"},
	}
}

// before turns the global flags into a client, before any command runs.
func (p *program) before(c *cli.Context) error {
	p.compat = p.compat || c.Bool("compat")
	switch encoding := c.String("encoding"); encoding {
	case "text":
	case "json":
		p.JSON = true
	default:
		return usagef("unknown encoding %q; it is text or json", encoding)
	}
	config := client.Config{Token: c.String("token"), HTTPS: c.Bool("https"), Timeout: timeoutFlag(c),
		Read: api.ReadPoint{Consistent: c.Bool("consistent"), Index: c.Uint64("wait-index")}}
	for _, addr := range strings.Split(c.String("host"), ",") {
		config.Addrs = append(config.Addrs, strings.TrimSpace(addr))
	}
	var err error
	if config.Secret, err = hex.DecodeString(strings.TrimSpace(c.String("secret"))); err != nil || len(config.Secret) != 0 && len(config.Secret) != 32 {
		return usagef("--secret: 64 hexadecimal digits are expected, as in restapi.libp2p_secret of the peer")
	}
	credentials, err := basicAuth(c)
	if err != nil {
		return err
	}
	if credentials != "" {
		config.User, config.Password, _ = strings.Cut(credentials, ":")
		if config.User == "" {
			return usagef("--basic-auth has no user; give USER:PASSWORD")
		}
	}
	if (config.User != "" || config.Token != "" || c.IsSet("cert")) && !c.Bool("force-http") {
		config.HTTPS = true
	}
	if config.TLS, err = tlsConfig(c); err != nil {
		return err
	}
	if c.Bool("debug") {
		config.HTTPClient = p.debugClient(config)
	}
	if p.cluster, err = client.New(config); err != nil {
		if strings.Contains(c.String("host"), "@") { // a comma in a password splits it over two addresses
			return usagef("--host: an address is invalid; give a user and password with --basic-auth, not in the address")
		}
		return usagef("--host: %v", err)
	}
	return nil
}

// tlsConfig says whom to trust with TLS, and what to show; nil: the system's
// authorities, and nothing.
func tlsConfig(c *cli.Context) (*tls.Config, error) {
	cert, key := c.String("cert"), c.String("key")
	if cert == "" && key != "" {
		return nil, usagef("--key: give --cert as well")
	}
	if cert == "" && !c.Bool("no-check-certificate") {
		return nil, nil
	}
	config := &tls.Config{InsecureSkipVerify: c.Bool("no-check-certificate")}
	if cert != "" {
		pair, err := tls.LoadX509KeyPair(cert, cmp.Or(key, cert))
		if err != nil {
			return nil, usagef("--cert and --key: %v", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// basicAuth returns USER:PASSWORD from flag, environment or file. The file may
// be that of the peer's http.users: the first user counts.
func basicAuth(c *cli.Context) (string, error) {
	path := os.Getenv("CLUSTER_CREDENTIALS_FILE")
	if c.IsSet("basic-auth") || c.IsSet("token") || path == "" {
		return c.String("basic-auth"), nil
	}
	text, err := textfile.ReadFile(path)
	if err != nil {
		return "", usagef("CLUSTER_CREDENTIALS_FILE: %v", err)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		return "", usagef("CLUSTER_CREDENTIALS_FILE: %s is JSON; name a file with user:password", path)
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

// debugClient makes an HTTP client that tells of every request.
func (p *program) debugClient(config client.Config) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = config.TLS
	return &http.Client{
		Transport:     &debugTransport{next: transport, out: p.Err},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// debugTransport writes a line for each request, without headers: they may
// hold credentials.
type debugTransport struct {
	next http.RoundTripper
	out  io.Writer
}

// RoundTrip carries out a request and tells of it.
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
