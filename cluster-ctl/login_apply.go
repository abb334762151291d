package main

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
)

var credentialVariables = []string{"CLUSTER_TOKEN", "CLUSTER_CREDENTIALS", "CLUSTER_CREDENTIALS_FILE"}

// applyLogin sets the global flags that the user has not set from the selected login, if there is one.
func (p *program) applyLogin(c *cli.Context) error {
	named := p.namesCluster(c)
	if !usesLogin(c) || c.IsSet("host") && !named {
		return nil
	}
	file, err := logins.Load(p.loginsPath)
	if err != nil || !named && file.Current == "" {
		return err
	}
	name := file.Current
	if named {
		name = c.String("cluster")
	}
	login, err := findLogin(file, name)
	if err != nil {
		return err
	}
	if variable := otherCredentials(login); variable != "" && !named {
		return usagef("%s may belong to another cluster than the current login, %s; unset it, or choose a cluster with '--cluster %[2]s' or --host", variable, name)
	}
	if !named {
		p.currentLogin = name
	}
	saved := splitHosts(login.Host)
	if c.IsSet("host") && slices.ContainsFunc(splitHosts(c.String("host")), func(host string) bool { return !slices.Contains(saved, host) }) {
		if p.onCommandLine("host", "l") && !p.onCommandLine("cluster") {
			return nil // a flag overrides a variable
		}
		return usagef("--host or CLUSTER_CTL_HOST has an address that is not saved for the cluster %s; give either the address or the cluster", name)
	}
	values := map[string]string{"host": login.Host, "secret": login.Secret, "https": strconv.FormatBool(login.HTTPS),
		"force-http": strconv.FormatBool(login.ForceHTTP), "no-check-certificate": strconv.FormatBool(login.NoCheckCertificate)}
	if !hasCredentials(c) {
		p.advice.renewal = renewalCommand(name, login)
		values["token"], values["basic-auth"] = login.Token, login.BasicAuth
		values["cert"], values["key"] = login.Cert, cmp.Or(login.Key, login.Cert) // never the --key of 'pin add'
	}
	for flag, value := range values {
		if value != "" && !c.IsSet(flag) {
			err = cmp.Or(err, c.Set(flag, value))
		}
	}
	return err
}

// usesLogin reports false for the command lines that must work even if the saved login is unusable.
func usesLogin(c *cli.Context) bool {
	args := c.Args().Slice()
	if c.App.Command(c.Args().First()) == nil || len(args) == 0 {
		return false
	}
	if slices.Contains([]string{"login", "logout", "help", "h", "completion", "commands", "man"}, args[0]) {
		return false
	}
	// After another flag, "--help" may be a value.
	first := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") })
	return first < 0 || args[first] != "--help" && args[first] != "-h"
}

// namesCluster reports whether --cluster is in effect. An empty flag, as from an unset shell variable,
// counts, so that it does not select the current cluster.
func (p *program) namesCluster(c *cli.Context) bool {
	return c.String("cluster") != "" || c.IsSet("cluster") && p.onCommandLine("cluster")
}

// onCommandLine reports whether one of these flags has a value that is not from the environment.
func (p *program) onCommandLine(flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool { return len(flagValues(p.args, flag)) > 0 })
}

// hasCredentials reports whether a flag or variable gives credentials. An empty one counts: a script
// that lacks its token must not act with the user's own rights.
func hasCredentials(c *cli.Context) bool {
	return c.IsSet("token") || c.IsSet("basic-auth") || c.IsSet("cert") || os.Getenv("CLUSTER_CREDENTIALS_FILE") != ""
}

// otherCredentials returns a variable with credentials other than those of login, or "". They were
// probably set for the peer on this machine, and a later login must not send them elsewhere.
func otherCredentials(login logins.Login) string {
	for _, variable := range credentialVariables {
		if value := os.Getenv(variable); value != "" && value != login.Token && value != login.BasicAuth {
			return variable
		}
	}
	return ""
}

func findLogin(file logins.File, name string) (logins.Login, error) {
	if err := logins.CheckName(name); err != nil {
		return logins.Login{}, usagef("%v", err)
	}
	login, ok := file.Clusters[name]
	if !ok {
		return login, usagef("no cluster is saved as %q; 'cluster-ctl login' lists the saved ones, and 'cluster-ctl login NAME --host ADDRESS' adds one", name)
	}
	return login, nil
}

// needChosenPeer refuses a command for one peer if the current login chose the address. That is often
// a load balancer, and another peer would report that there is nothing to save.
func (p *program) needChosenPeer() error {
	if p.currentLogin == "" {
		return nil
	}
	return usagef("this acts on one peer, and the current login may lead to another peer; "+
		"give that peer's address with --host, or add '--cluster %s' if that is its address", p.currentLogin)
}
