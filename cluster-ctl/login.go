package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func loginCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "login",
		Usage:     "Save a cluster's address and credentials, or switch clusters",
		ArgsUsage: "[NAME]",
		Description: "With --host, checks your credentials and saves them under NAME, with the address and the TLS flags. Later commands use " +
			"that cluster. The token, or the password of --user, is read from a prompt or from standard input. " +
			"With --user and no --host, logs in again at the saved address.\n\n" +
			"With only NAME, switches to a saved cluster. Without NAME, lists them. --cluster selects one for a single command.\n\n" +
			"Logins are stored unencrypted in holdfast/logins.json in your configuration directory, readable only by you.\n\n" +
			"Examples:\n  cluster-ctl login prod --host https://cluster.example/cluster\n  cluster-ctl login test --host test.example:9094 --user admin\n" +
			"  cluster-ctl login prod\n  cluster-ctl --cluster test pin ls",
		Flags:  []cli.Flag{&cli.StringFlag{Name: "user", Usage: "log in with the password of `USER` instead of a token"}},
		Action: p.login,
	})
}

func (p *program) login(c *cli.Context) error {
	file, err := logins.Load(p.loginsPath)
	name, isNew := c.Args().First(), p.onCommandLine("host", "l")
	hasOptions := p.onCommandLine("user", "token", "basic-auth", "cert", "secret") || c.IsSet("https") || c.IsSet("no-check-certificate")
	renews := !isNew && c.IsSet("user")
	isNew = isNew || renews
	switch {
	case err != nil:
		return err
	case c.NArg() > 1, isNew && c.NArg() == 0, hasOptions && !isNew, p.onCommandLine("cluster"):
		return usagef("log in with 'cluster-ctl login NAME --host ADDRESS', or switch with 'cluster-ctl login NAME'")
	case p.onCommandLine("namespace"):
		return usagef("a login saves no namespace; log in with a token of that namespace, or set %s", namespaceVariable)
	case c.NArg() == 0:
		return p.listLogins(file)
	case p.CSV:
		return usagef("only the list of logins has CSV output; use --enc text or --enc json")
	}
	if err := logins.CheckName(name); err != nil {
		return usagef("%v; give the address with --host", err)
	}
	if renews {
		if err := p.reuseConnection(c, file, name); err != nil {
			return err
		}
	}
	var login logins.Login
	if isNew {
		if login, err = p.verifiedLogin(c); err != nil {
			return fmt.Errorf("the login was not saved: %w", err)
		}
	}
	err = logins.Update(c.Context, p.loginsPath, func(file *logins.File) (err error) {
		if file.Current = name; isNew {
			file.Clusters[name] = login
		}
		login, err = findLogin(*file, name)
		return err
	})
	if err != nil {
		return err
	}
	p.warnOfOverrides()
	return show.One(&p.Screen, savedCluster{name, login.Host, true}, func(w io.Writer, s savedCluster) {
		action := "switched to the saved login"
		if isNew {
			action = "saved the login"
		}
		fmt.Fprintf(w, "%s; the current cluster is %s (%s)\n", action, s.Name, show.Name(s.Host))
	})
}

// reuseConnection sets the address and connection flags of a saved login, except those on the command line.
// It overrides the environment, which may describe another cluster.
func (p *program) reuseConnection(c *cli.Context, file logins.File, name string) error {
	saved, err := findLogin(file, name)
	if err != nil {
		return err
	}
	set := func(flag, value string, given bool) {
		if !given {
			err = cmp.Or(err, c.Set(flag, value))
		}
	}
	set("host", saved.Host, false)
	set("secret", saved.Secret, p.onCommandLine("secret"))
	set("https", strconv.FormatBool(saved.HTTPS), c.IsSet("https"))
	set("no-check-certificate", strconv.FormatBool(saved.NoCheckCertificate), c.IsSet("no-check-certificate"))
	set("force-http", strconv.FormatBool(saved.ForceHTTP), c.IsSet("force-http") && os.Getenv("CLUSTER_FORCE_HTTP") == "")
	if saved.Cert != "" && !c.IsSet("cert") {
		set("cert", saved.Cert, false)
		set("key", cmp.Or(saved.Key, saved.Cert), c.IsSet("key"))
	}
	return err
}

// warnOfOverrides names the variables that keep later commands from using the current login.
func (p *program) warnOfOverrides() {
	for _, name := range append([]string{"CLUSTER_CTL_HOST", "CLUSTER_CTL_CLUSTER"}, credentialVariables...) {
		if os.Getenv(name) != "" && (!p.JSON || p.Terminal) {
			p.Notef("warning: %s overrides the current login; unset it", name)
		}
	}
}

// savedCluster is the part of a login that may be printed.
type savedCluster struct {
	Name    string `json:"name"`
	Host    string `json:"host"`
	Current bool   `json:"current"`
}

func (p *program) listLogins(file logins.File) error {
	clusters := []savedCluster{}
	for _, name := range slices.Sorted(maps.Keys(file.Clusters)) {
		clusters = append(clusters, savedCluster{name, file.Clusters[name].Host, name == file.Current})
	}
	if file.Current != "" {
		p.warnOfOverrides()
	}
	return show.Slice(&p.Screen, clusters, show.Listing[savedCluster]{
		Empty: "no saved clusters; add one with 'cluster-ctl login NAME --host ADDRESS'",
		Text: func(w io.Writer, s savedCluster) {
			if fmt.Fprintf(w, "%s | %s", s.Name, show.Name(s.Host)); s.Current {
				fmt.Fprint(w, " | current")
			}
			fmt.Fprintln(w)
		},
		Fields: []show.Field[savedCluster]{
			{Name: "name", Value: func(s savedCluster) string { return s.Name }},
			{Name: "host", Value: func(s savedCluster) string { return s.Host }},
			{Name: "current", Value: func(s savedCluster) string { return strconv.FormatBool(s.Current) }},
		},
	})
}

func logoutCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "logout",
		Usage:     "Delete a saved login",
		ArgsUsage: "[NAME]",
		Description: "Without NAME, deletes the login that commands use now. No other cluster becomes the current one. " +
			"A token stays valid until 'cluster-ctl token revoke'.",
		Action: p.logout,
	}
}

func (p *program) logout(c *cli.Context) error {
	if c.NArg() > 1 || p.onCommandLine("host", "l") {
		return usagef("logout takes the name of one cluster; 'cluster-ctl login' lists them")
	}
	name := cmp.Or(c.Args().First(), c.String("cluster"))
	err := logins.Update(c.Context, p.loginsPath, func(file *logins.File) error {
		if !c.Args().Present() && !p.namesCluster(c) {
			if name = file.Current; name == "" {
				return usagef("there is no current cluster; 'cluster-ctl login' lists the saved ones")
			}
		}
		if _, err := findLogin(*file, name); err != nil {
			return err
		}
		if delete(file.Clusters, name); file.Current == name {
			file.Current = ""
		}
		return nil
	})
	return printResult(&p.Screen, map[string]string{"removed": name}, err, func(w io.Writer, _ map[string]string) {
		fmt.Fprintf(w, "logged out of %s\n", name)
	})
}
