package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/state"
)

// secretsPerRequest keeps a request within its limit, also if every record has the largest size.
const secretsPerRequest = 64

// WantsSecrets reports whether the restore includes secrets, or checks them in a drill. Single pins and a copy into
// another namespace have none.
func (o Options) WantsSecrets() bool {
	return !o.SkipSecrets && (!o.Drill || len(o.Identities) > 0) && len(o.Cids) == 0 && (o.From == "" || o.From == o.Into)
}

// openSecrets decrypts the secrets that belong to the restore.
func (r *run) openSecrets(ctx context.Context) (contents secrets.Contents, _ error) {
	if !r.WantsSecrets() {
		return contents, nil
	}
	sealed, err := r.snapshot.Secrets(ctx)
	switch {
	case err != nil:
		return contents, fmt.Errorf("%w; use --skip-secrets to restore without IPNS names and webhooks", err)
	case sealed == nil:
		if len(r.Identities) > 0 {
			fmt.Fprintln(r.Log, "note: the snapshot has no secrets, so it restores no IPNS names or webhooks")
		}
		return contents, nil
	case len(r.Identities) == 0:
		return contents, errors.New("the snapshot has encrypted IPNS keys or webhooks; " +
			"give the private key with --identity FILE, or restore without them with --skip-secrets")
	}
	if contents, err = secrets.Open(bytes.NewReader(sealed), r.Identities); err == nil && r.Drill {
		fmt.Fprintf(r.Log, "the key decrypts %d IPNS names and %d webhooks, which a drill leaves out\n", len(contents.Records), len(contents.Webhooks))
		return secrets.Contents{}, nil
	}
	if err != nil || r.Into == "" {
		return contents, err
	}
	contents.Records = slices.DeleteFunc(contents.Records, func(record secrets.Record) bool { return record.Namespace != r.Into })
	contents.Webhooks = slices.DeleteFunc(contents.Webhooks, func(webhook secrets.Webhook) bool { return webhook.Namespace != r.Into })
	return contents, nil
}

func (r *run) savedSecrets() (all []state.Record) {
	for _, record := range r.secrets.Records {
		all = append(all, record.Stored())
	}
	for _, webhook := range r.secrets.Webhooks {
		all = append(all, state.Record{RecordKey: importer.WebhookKey(webhook.Namespace, webhook.ID)})
	}
	return all
}

// chooseSecrets reduces the secrets to those that are sent. One that exists is only counted, because its owner may
// withdraw it during the restore.
func (r *run) chooseSecrets(plan *importer.Importer) {
	skips := func(key state.RecordKey) bool {
		if plan.Exists(key) {
			r.summary.Secrets++
		}
		return plan.Exists(key) || plan.Omits(key)
	}
	r.secrets.Webhooks = slices.DeleteFunc(r.secrets.Webhooks, func(w secrets.Webhook) bool { return skips(importer.WebhookKey(w.Namespace, w.ID)) })
	r.secrets.Records = slices.DeleteFunc(r.secrets.Records, func(record secrets.Record) bool {
		saved := record.Stored()
		if plan.OnStandby(saved) {
			if r.TakeOver {
				return false
			}
			r.summary.Standby++
		}
		return skips(saved.RecordKey)
	})
}

// storeKeys runs after the pins are stored, so that a name finds its target, and before the records, so that
// a publication finds its key.
func (r *run) storeKeys(ctx context.Context) error {
	for some := range slices.Chunk(r.secrets.Records, secretsPerRequest) {
		if err := r.storeSecrets(ctx, secrets.Contents{Records: some}); err != nil {
			return err
		}
	}
	return nil
}

// storeWebhooks runs last, so that their owners get no events about the restored pins.
func (r *run) storeWebhooks(ctx context.Context) error {
	for some := range slices.Chunk(r.secrets.Webhooks, secretsPerRequest) {
		if err := r.storeSecrets(ctx, secrets.Contents{Webhooks: some}); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) storeSecrets(ctx context.Context, some secrets.Contents) error {
	some.Version = r.secrets.Version
	body, err := json.Marshal(secrets.Request{Contents: some, Standby: !r.TakeOver})
	if err != nil {
		return err
	}
	result, err := r.change(ctx, func() (api.RestoreResult, error) { return r.cluster.RestoreSecrets(ctx, body) })
	if err != nil {
		return fmt.Errorf("the restore is incomplete; run it again to continue: store the secrets: %w", err)
	}
	r.summary.Secrets += int(result.Changed + result.Unchanged)
	for _, failure := range result.Failed {
		r.fail(failure)
	}
	return nil
}
