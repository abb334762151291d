package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dist"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

const passwordVariable = "CLUSTER_DIST_PASSWORD"

// keyPair is the result of 'dist keygen'.
type keyPair struct {
	SecretKeyFile string `json:"secret_key_file"`
	PublicKeyFile string `json:"public_key_file"`
	PublicKey     string `json:"public_key"`
}

func distKeygenCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "keygen",
		Usage:     "Create a key pair for signing releases",
		ArgsUsage: "NAME",
		Description: "Writes NAME.key and NAME.pub in the format of minisign, whose own keys work too. The password of the secret key is " +
			"asked for, or read from " + passwordVariable + ". The cluster never sees this key.\n\nExample:\n  cluster-ctl dist keygen release",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "no-password", Usage: "do not encrypt the secret key"}},
		Action: func(c *cli.Context) error {
			name, err := oneArg(c, "file name")
			if err != nil {
				return err
			}
			var password string
			if !c.Bool("no-password") {
				if password, err = p.newKeyPassword(c); err != nil {
					return err
				}
			}
			name = strings.TrimSuffix(name, ".key")
			pair := keyPair{SecretKeyFile: name + ".key", PublicKeyFile: name + ".pub"}
			public, err := dist.WriteKeyPair(pair.SecretKeyFile, pair.PublicKeyFile, password)
			pair.PublicKey = public.String()
			return printResult(&p.Screen, pair, err, func(w io.Writer, pair keyPair) {
				fmt.Fprintf(w, "secret key: %s\npublic key: %s\n  %s\n", show.Name(pair.SecretKeyFile), show.Name(pair.PublicKeyFile), pair.PublicKey)
			})
		},
	}
}

func (p *program) newKeyPassword(c *cli.Context) (string, error) {
	password, err := p.keyPassword(c, "Password for the new key: ")
	if err != nil || password == "" {
		return "", usagef("the key needs a password; type one on a terminal, set %s, or use --no-password", passwordVariable)
	}
	if again, err := p.keyPassword(c, "The same password again: "); err != nil || again != password {
		return "", usagef("the passwords differ; no key was created")
	}
	return password, nil
}

// keyPassword reads the password of a signing key from the environment or the terminal.
func (p *program) keyPassword(c *cli.Context, prompt string) (string, error) {
	if password := os.Getenv(passwordVariable); password != "" {
		return password, nil
	}
	in, ok := p.in.(*os.File)
	if !ok || !p.interactive {
		return "", usagef("the key is encrypted; set %s, or run the command on a terminal", passwordVariable)
	}
	return p.promptWithoutEcho(c.Context, in, prompt)
}

// promptWithoutEcho reads a line from the terminal in. It restores the echo if it is interrupted.
func (p *program) promptWithoutEcho(ctx context.Context, in *os.File, prompt string) (string, error) {
	terminal := int(in.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	fmt.Fprint(p.Err, prompt)
	defer fmt.Fprintln(p.Err)
	var password []byte
	read := make(chan error, 1)
	go func() { // a read from a terminal cannot be interrupted
		var err error
		password, err = term.ReadPassword(terminal)
		read <- err
	}()
	select {
	case err := <-read:
		return string(password), err
	case <-ctx.Done():
		return "", both(ctx.Err(), term.Restore(terminal, before))
	}
}

// signingKey returns the key of 'dist publish', or nil with --unsigned.
func (p *program) signingKey(c *cli.Context) (*dist.SecretKey, error) {
	switch path := c.String("secret-key"); {
	case path == "" && c.Bool("unsigned"):
		return nil, nil
	case path == "":
		return nil, usagef("give a signing key with --secret-key FILE ('cluster-ctl dist keygen' creates one), or use --unsigned")
	case c.Bool("unsigned"):
		return nil, usagef("--secret-key and --unsigned exclude each other")
	}
	key, err := dist.ReadSecretKey(c.String("secret-key"), func() (string, error) { return p.keyPassword(c, "Password of the secret key: ") })
	if err != nil {
		return nil, usagef("--secret-key: %v", err)
	}
	return key, nil
}

func distVerifyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "Check the signature and checksums of releases",
		ArgsUsage: "[FILE|DIR|PATH]",
		Description: "A local FILE or DIR needs no cluster; SHA512SUMS and SHA512SUMS.minisig must be beside the files. A PATH begins with " +
			"/ipfs/ or /ipns/ and is a site, a product or a version, whose files are all downloaded through the peer. The default is " +
			"the entire site.\n\nOnly the key that you give is trusted, never one found on the site.\n\n" +
			"Examples:\n  cluster-ctl dist verify --public-key release.pub tool_v1.2.0_linux-amd64.tar.gz\n" +
			"  cluster-ctl dist verify --public-key release.pub /ipns/NAME/tool/v1.2.0",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "public-key", TakesFile: true, Usage: "the publisher's minisign public `KEY`, or its file (required)"},
			siteFlag(),
		},
		Action: p.distVerify,
	}
}

func (p *program) distVerify(c *cli.Context) error {
	if c.NArg() > 1 {
		return usagef("%s takes one file, directory or path, got %d arguments", c.Command.HelpName, c.NArg())
	}
	if c.String("public-key") == "" {
		return usagef("--public-key is required; get the key from the publisher, not from the site that you are checking")
	}
	key, err := dist.ReadPublicKey(c.String("public-key"))
	if err != nil {
		return usagef("--public-key: %v", err)
	}
	if target := c.Args().First(); c.NArg() == 1 && !strings.HasPrefix(target, "/ipfs/") && !strings.HasPrefix(target, "/ipns/") &&
		!strings.Contains(target, "://") {
		verified, err := dist.VerifyLocal(c.Context, target, key)
		return printResult(&p.Screen, verified, err, writeVerified)
	}
	path, err := p.publishedPath(c)
	if err != nil {
		return err
	}
	var root api.Cid
	err = dist.VerifyPublished(c.Context, p.cluster, path, key, func(v dist.Verified) error {
		root = v.Root
		return show.One(&p.Screen, v, writeVerified)
	})
	if err == nil && root.Defined() && !p.JSON {
		fmt.Fprintf(p.Out, "checked in the root /ipfs/%s; a peer may cache the name for a minute\n", root)
	}
	return err
}

// publishedPath returns the argument of 'dist verify', or else the root of the site.
func (p *program) publishedPath(c *cli.Context) (api.Path, error) {
	if c.NArg() == 1 {
		path, err := api.ParseContentPath(p.storedPath(c.Context, c.Args().First()))
		if err != nil {
			return "", usagef("%v", err)
		}
		return path, nil
	}
	site, err := p.site(c)
	if err != nil {
		return "", err
	}
	root, err := site.Root(c.Context)
	return api.Path("/ipfs/" + root.String()), err
}

func writeVerified(w io.Writer, v dist.Verified) {
	fmt.Fprintf(w, "%s: good signature, %s checked\n", show.Sentence(v.Release), english.Plural(len(v.Files), "file", ""))
	for _, name := range v.Ignored {
		fmt.Fprintf(w, "  not part of the release, so not checked: %s\n", show.Name(name))
	}
}
