package main

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Names of the files that 'secret create' writes.
const (
	secretFile = "cluster_secret" // 64 hexadecimal digits
	usersFile  = "http_users"     // admin:PASSWORD
)

const defaultSecrets = "/run/secrets"

func secretCommand(p program) *cli.Command {
	dir := &cli.StringFlag{Name: "secrets", Value: defaultSecrets, Usage: "`DIR` that holds the deployment's secrets"}
	return &cli.Command{
		Name:  "secret",
		Usage: "Create and show the shared secrets of a deployment",
		Subcommands: []*cli.Command{{
			Name:  "create",
			Usage: "Generate the deployment's missing secrets",
			Description: secretFile + " admits peers to the cluster (CLUSTER_SECRET_FILE for 'daemon --init'). " + usersFile + " holds " +
				"a user and password for the HTTP APIs (CLUSTER_HTTP_USERS_FILE). Existing files are never changed.",
			Flags: []cli.Flag{dir},
			Action: func(c *cli.Context) error {
				return p.createSecrets(c.String("secrets"))
			},
		}, {
			Name:      "set",
			Usage:     "Replace one secret with the value on standard input",
			ArgsUsage: secretFile + "|" + usersFile,
			Description: "Replace " + secretFile + " after 'cluster-ctl secret rotate --file', so that new peers join with the new secret. " +
				"Replace " + usersFile + " after a password has changed; cluster-ctl in the containers logs in as its first user.",
			Flags: []cli.Flag{dir},
			Action: func(c *cli.Context) error {
				path, err := secretPath(c)
				if err != nil {
					return err
				}
				return setSecret(path, p.in)
			},
		}, {
			Name:      "show",
			Usage:     "Print one secret",
			ArgsUsage: secretFile + "|" + usersFile,
			Flags:     []cli.Flag{dir},
			Action: func(c *cli.Context) error {
				path, err := secretPath(c)
				if err != nil {
					return err
				}
				data, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(p.out, strings.TrimSpace(string(data)))
				return err
			},
		}},
	}
}

// secretPath returns the file of the secret that the command's argument names.
func secretPath(c *cli.Context) (string, error) {
	name := c.Args().First()
	if c.NArg() != 1 || name != secretFile && name != usersFile {
		return "", fmt.Errorf("expected the name of one secret: %s or %s", secretFile, usersFile)
	}
	return filepath.Join(c.String("secrets"), name), nil
}

func setSecret(path string, in io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(in), ops.MaxSettingsBytes+1))
	if err != nil {
		return fmt.Errorf("read the secret from standard input: %w", err)
	}
	if len(data) > ops.MaxSettingsBytes {
		return fmt.Errorf("standard input has more than %d bytes; check that it is the right file", ops.MaxSettingsBytes)
	}
	text := strings.TrimSpace(string(data))
	if filepath.Base(path) == secretFile {
		secret, err := join.ParseSecret(text)
		if err != nil {
			return err
		}
		text = secret.String()
	} else if err := checkUsers(text); err != nil {
		return err
	}
	return atomicfile.RewriteBytes(path, atomicfile.Secret, []byte(text+"\n"))
}

// checkUsers returns an error unless a peer can start with a text as its file of users.
func checkUsers(text string) error {
	noUsers := errors.New("standard input has no users; write one user:password per line")
	if text == "" {
		return noUsers
	}
	asFile := text + "\n#" // in a single line, commas would separate users
	loaded, err := config.Load("", func(string) (string, bool) { return "", false }, map[string]string{"peername": "any", "http.users": asFile})
	if err == nil && len(loaded.Config.Users) == 0 {
		return noUsers
	}
	return err
}

func (p program) createSecrets(dir string) error {
	password := make([]byte, 16)
	_, _ = rand.Read(password) // never fails (crypto/rand)
	for _, secret := range []struct{ name, text string }{
		{secretFile, join.NewSecret().String()},
		{usersFile, "admin:" + hex.EncodeToString(password)},
	} {
		made, err := atomicfile.CreatePrivate(filepath.Join(dir, secret.name), []byte(secret.text+"\n"))
		if err != nil {
			return fmt.Errorf("create secret %s: %w", secret.name, err)
		}
		if made {
			fmt.Fprintf(p.out, "created %s\n", filepath.Join(dir, secret.name))
		}
	}
	return nil
}
