package daemon

import (
	"context"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/pnet"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
)

// openSecrets builds what follows the cluster secret, and returns its operations.
func (d *Daemon) openSecrets() []operation.Binding {
	d.swarmKey = d.swarmKeyFingerprint()
	d.secrets = &join.Secrets{Records: d.records(), Keys: d.keys, Membership: d.membership, CatchUp: d.awaitWrites, Changed: func(secret []byte) {
		d.settings.SetSecret(secret)
		if d.host != nil {
			swarm.CloseGuests(d.host, d.trust)
		}
		d.logger.Info("the cluster secret was replaced")
	}}
	return join.Rotator{Secrets: d.secrets, Cluster: d.cluster, Barrier: d.awaitWrites, Members: d.state.Members, View: d.monitor.Lookup,
		Receivers: d.members, Wall: d.now, Deployment: d.opts.Deployment != nil, DerivedKeys: d.derivedKeys}.Bindings()
}

// awaitWrites is barrier without a log entry, so that requests of non-members cannot fill the log.
func (d *Daemon) awaitWrites(ctx context.Context) error {
	_, err := d.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true})
	return err
}

// derivedKeys returns the namespaces whose published pinset has a key that derives from the first secret.
func (d *Daemon) derivedKeys(ctx context.Context) (namespaces []string, err error) {
	publications, err := mirror.Kind.In(d.records()).List(ctx, api.AllNamespaces)
	for _, p := range publications {
		if !p.Value.RandomKey {
			namespaces = append(namespaces, p.Namespace)
		}
	}
	return namespaces, err
}

// checkCredential refuses a request to join whose credential is older than the cluster secret.
func (d *Daemon) checkCredential(ctx context.Context, request api.JoinRequest) error {
	if d.state.Version() < ops.RotateSecret.Since {
		return nil
	}
	if err := d.awaitWrites(ctx); err != nil {
		return err
	}
	return d.secrets.CheckCredential(request.Credential)
}

// swarmKeyFingerprint identifies the swarm.key with which the embedded node is about to start, or returns ""
// if it has none. The node reports a file that cannot be used.
func (d *Daemon) swarmKeyFingerprint() string {
	if d.opts.Seams.simulated() || d.opts.Config.IPFSNode != "" {
		return ""
	}
	file, err := os.Open(filepath.Join(d.opts.Config.Repository(d.opts.Dir), "swarm.key"))
	if err != nil {
		return ""
	}
	defer file.Close()
	key, err := pnet.DecodeV1PSK(file)
	if err != nil {
		return ""
	}
	return join.Fingerprint(key)
}
