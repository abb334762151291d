package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
)

const daemonName = "daemon"

func daemonCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  daemonName,
		Usage: "Run the peer in the foreground",
		Description: "The HTTP APIs start immediately and return 503 until the peer is ready. SIGTERM or Ctrl-C shuts the peer down " +
			"gracefully; a second signal exits immediately, which is also safe. SIGHUP reloads http.users, http.allowed_hosts, " +
			"http.trusted_proxies, http.client_ca, the TLS certificate files and log.level. Under systemd, use Type=notify, and WatchdogSec= to restart an " +
			"unresponsive peer.\n\n" +
			"With --init, an empty data directory is first initialized as a peer of the deployment whose secret is in " +
			"$CLUSTER_SECRET or in the file $CLUSTER_SECRET_FILE. An existing peer starts only if its cluster has or had that secret; " +
			"if it left in a scale-down, it joins again through --join.\n\n" +
			"Example:\n  cluster-service daemon --set log.level=debug",
		Flags: append([]cli.Flag{dirFlag(), setFlag()}, autoInitFlags()...),
		Action: func(c *cli.Context) error {
			settings, err := p.settings(c)
			if err != nil {
				return err
			}
			warnings, err := p.checkVariables()
			if err != nil {
				return err
			}
			hangup := make(chan os.Signal, 1)
			signal.Notify(hangup, syscall.SIGHUP)
			defer signal.Stop(hangup)
			level := &slog.LevelVar{}
			level.Set(logging.ParseLevel(settings.LogLevel))
			logger, flush := logging.NewNonBlocking(level, settings.LogFormat, p.err)
			defer flush()
			for _, text := range warnings {
				logger.Warn(text)
			}
			p.limitMemory(os.DirFS("/"), logger)
			defer p.tuneGC(1)()
			dataDir, secret, err := p.openDataDir(c, &settings, logger)
			if err != nil {
				return daemon.UnlessStopped(c.Context, err)
			}
			if err := datadir.GuardRollback(dataDir.Dir, settings); err != nil {
				return err
			}
			// Set IPFS_PATH so that 'ipfs diag sys' reports on the repository's disk.
			if err := os.Setenv("IPFS_PATH", settings.Repository(dataDir.Dir)); err != nil {
				return err
			}
			settings.Config.PeerAddresses = append(slices.Clone(settings.Config.PeerAddresses), joinAddresses(c)...)
			d, err := daemon.NewRunner(daemon.Options{Peer: dataDir, Config: settings.Config, Deployment: secret, Version: apiVersion(),
				Logger: logger, LogLevel: level})
			if err != nil {
				return err
			}
			alive := func(ctx context.Context) error { return admin.CheckAlive(ctx, dataDir.Dir) }
			d.RecordSources(settings)
			return runNotifying(c.Context, d, alive, hangup, func() { p.reload(c, d) })
		},
	}
}

// reload reads the settings again and applies them to the running peer.
func (p program) reload(c *cli.Context, d *daemon.Runner) {
	settings, err := p.settings(c)
	d.Reload(func() (config.Config, error) { return settings.Config, err })
	if err == nil {
		d.RecordSources(settings)
	}
}

// runNotifying runs the peer, reports its state to systemd if present, and calls reload on each SIGHUP.
func runNotifying(ctx context.Context, d *daemon.Runner, alive func(context.Context) error, hangup <-chan os.Signal, reload func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reported, reloaded := make(chan error, 1), make(chan struct{})
	go func() {
		watchdog, err := sd.SdWatchdogEnabled(false)
		n := notifier{ready: d.Ready(), readiness: d.Readiness, alive: alive, watchdog: watchdog,
			send: func(state string) error { _, err := sd.SdNotify(false, state); return err }}
		reported <- errors.Join(err, n.run(ctx))
	}()
	go func() {
		defer close(reloaded)
		reloadOnHangup(ctx, d.Ready(), hangup, reload)
	}()
	err := d.Run(ctx)
	cancel()
	<-reloaded
	return errors.Join(err, <-reported)
}

// reloadOnHangup waits until the peer is ready, then calls reload on each signal.
func reloadOnHangup(ctx context.Context, ready <-chan struct{}, hangup <-chan os.Signal, reload func()) {
	select {
	case <-ready:
	case <-ctx.Done():
	}
	for {
		select {
		case <-hangup:
			reload()
		case <-ctx.Done():
			return
		}
	}
}

// autoInitFlags returns the flags of `daemon --init`.
func autoInitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "init", Usage: "if the data directory is empty, first bootstrap or join the cluster given by --founder and --join",
			EnvVars: []string{"CLUSTER_INIT"}},
		&cli.StringFlag{Name: "founder", Usage: "with --init, the new peer whose peername is `NAME` bootstraps a new cluster if it reaches no member through --join; " +
			"the other peers wait for it",
			EnvVars: []string{"CLUSTER_FOUNDER"}},
		&cli.StringSliceFlag{Name: "join", Usage: "`ADDRESSES` of cluster peers, such as /dns4/peer0/tcp/9096; repeatable. " +
			"An existing peer also tries them while members are unreachable", EnvVars: []string{"CLUSTER_JOIN"}},
	}
}

// joinAddresses returns the addresses of --join. Each value may be a comma-separated list, as in
// CLUSTER_JOIN.
func joinAddresses(c *cli.Context) (all []string) {
	for _, text := range c.StringSlice("join") {
		all = append(all, syntax.List(text)...)
	}
	return all
}

// openDataDir loads the data directory, which --init first initializes if it is empty. It also
// returns the shared secret that admits peers (CLUSTER_SECRET), or nil without --init. If the
// peer joins, it adds what is inherited to settings.
func (p program) openDataDir(c *cli.Context, settings *config.Effective, logger *slog.Logger) (datadir.Peer, *join.Secret, error) {
	dir := c.String("dir")
	if !c.Bool("init") {
		if text := cliutil.Unused(c, "without --init", "founder"); text != "" {
			logger.Warn(text)
		}
		loaded, err := datadir.Load(dir)
		return loaded, nil, err
	}
	secret, err := p.deploymentSecret()
	if err != nil {
		return datadir.Peer{}, nil, err
	}
	deployment := join.Deployment{Secret: secret, Founder: syntax.Trim(c.String("founder")), Join: joinAddresses(c)}
	before, _ := datadir.Load(dir) // zero for a new peer; Enter reports other errors
	entered, err := join.Enter(c.Context, dir, deployment, settings.Config, apiVersion(), logger)
	if err != nil || entered.Identity.ID == before.Identity.ID {
		return entered, &secret, err
	}
	var notes []string
	*settings, notes, err = p.settingsAfterJoin(c, settings.Config)
	for _, text := range notes {
		logger.Warn(text)
	}
	return entered, &secret, err
}
