package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	loginTimeout   = 30 * time.Second // per address, unless --timeout is set
	maxSecretBytes = 16 << 10
)

// verifiedLogin returns the login that the flags and the user's input describe, once a peer has accepted it.
func (p *program) verifiedLogin(c *cli.Context) (login logins.Login, err error) {
	hosts := splitHosts(c.String("host"))
	for _, host := range hosts {
		if u, err := url.Parse(host); err == nil && u.User != nil {
			return login, usagef("--host has a user or password; remove them and use --user")
		}
	}
	if err := p.askForCredentials(c); err != nil {
		return login, err
	}
	if login, err = loginFromFlags(c); err != nil {
		return login, err
	}
	p.advice.attempt = &login
	ctx, cancel := context.WithTimeout(c.Context, cmp.Or(timeoutFlag(c), loginTimeout)*time.Duration(len(hosts)))
	defer cancel()
	version, err := p.cluster.Version(ctx) // needs valid credentials, but no scope
	if trimmed := strings.TrimSpace(login.BasicAuth); api.CodeOf(err) == api.CodeUnauthorized && trimmed != login.BasicAuth {
		login.BasicAuth = trimmed // the space was not part of the password
		if err = errors.Join(c.Set("basic-auth", trimmed), p.connect(c)); err == nil {
			version, err = p.cluster.Version(ctx)
		}
	}
	if err == nil && version.Version == "" {
		err = errors.New("--host is not the REST API of a cluster; its default port is 9094")
	}
	return login, err
}

func loginFromFlags(c *cli.Context) (login logins.Login, err error) {
	login = logins.Login{Host: c.String("host"), ForceHTTP: c.Bool("force-http"), NoCheckCertificate: c.Bool("no-check-certificate"),
		Secret: c.String("secret"), Token: strings.TrimSpace(c.String("token")), Cert: c.String("cert"), Key: c.String("key")}
	if login.Token == "" { // otherwise the password is not sent, and so not verified
		if login.BasicAuth, err = basicAuth(c); err != nil {
			return login, err
		}
	}
	// Implied TLS is saved too, so that a later CLUSTER_FORCE_HTTP does not expose the credentials.
	login.HTTPS = c.Bool("https") || !login.ForceHTTP && cmp.Or(login.Token, login.BasicAuth, login.Cert) != ""
	for _, path := range []*string{&login.Cert, &login.Key} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return login, err
		}
	}
	if !utf8.ValidString(login.Token + login.BasicAuth + login.Cert + login.Key) {
		return login, usagef("the credentials are not UTF-8; convert them")
	}
	return login, nil
}

// askForCredentials reads the password of --user, or a token if no flag gives credentials, and makes
// the client use it. Credentials in the environment are ignored: they may be another cluster's or user's.
func (p *program) askForCredentials(c *cli.Context) error {
	for _, flag := range []string{"token", "basic-auth"} {
		if !p.onCommandLine(flag) {
			if err := c.Set(flag, ""); err != nil {
				return err
			}
		}
	}
	user, prompt := c.String("user"), "Token (empty for none; for a password, use --user): "
	switch {
	case !c.IsSet("user") && p.onCommandLine("token", "basic-auth", "cert"):
		return p.connect(c)
	case !c.IsSet("user"):
	case user == "" || strings.Contains(user, ":") || p.onCommandLine("token", "basic-auth"):
		return usagef("--user takes only a user name, and cannot be used with --token or --basic-auth")
	default:
		prompt = "Password: "
	}
	secret, err := p.readCredential(c.Context, prompt)
	switch {
	case err != nil:
	case len(secret) > maxSecretBytes || strings.Contains(secret, "\n"):
		err = usagef("expected only the token or password, on one line of at most %d bytes", maxSecretBytes)
	case user == "":
		err = c.Set("token", secret)
	case secret == "":
		err = usagef("the password is empty")
	default:
		err = c.Set("basic-auth", user+":"+secret)
	}
	if err != nil {
		return err
	}
	return p.connect(c)
}

// readCredential prompts on a terminal, and otherwise reads standard input.
func (p *program) readCredential(ctx context.Context, prompt string) (string, error) {
	if in, ok := p.in.(*os.File); ok && p.interactive {
		return p.promptWithoutEcho(ctx, in, prompt)
	}
	var data []byte
	read := make(chan error, 1)
	go func() { // the read cannot be interrupted
		var err error
		data, err = io.ReadAll(io.LimitReader(textfile.NewReader(p.in), maxSecretBytes+1))
		read <- err
	}()
	select {
	case err := <-read:
		lines := slices.DeleteFunc(strings.Split(string(data), "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
		if len(lines) == 0 { // blank, which is an error, or empty
			return strings.Trim(string(data), "\n"), err
		}
		return strings.Join(lines, "\n"), err // a space may belong to a password
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
