package ipfsproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// publish implements name publish. It pins the target only on request, or if the name pins its present
// one: Kubo's clients expect that they can unpin what they have published.
func (k *keyring) publish(ctx context.Context, c *call, a *response) error {
	key, err := k.selected(c)
	if err != nil {
		return err
	}
	request := api.NamePublish{Label: key.owned.Name}
	request.Pin = c.flag("pin", key.owned.Pinned && key.owned.Path != "")
	request.NoPin = !request.Pin
	if request.TTL, request.Lifetime, err = c.recordTimes(*key.owned); err != nil {
		return err
	}
	if c.has("sequence") {
		if request.Sequence, err = strconv.ParseUint(c.text("sequence"), 0, 64); err != nil || request.Sequence == 0 {
			return fmt.Errorf("sequence number must be greater than the current record sequence, %d", key.owned.Sequence)
		}
	}
	if request.Path, err = api.ParseNamePath(c.args[0]); err != nil {
		return err
	}
	if c.flag("resolve", true) && k.mayRead() == nil {
		if _, err := k.queryNode(ctx, c, "block/stat", string(request.Path), "offline"); err != nil {
			return err
		}
	}
	name, err := k.deps.Names.Publish(ctx, request)
	if err != nil {
		return err
	}
	a.warn(c.changedTime("ttl", time.Duration(key.owned.TTLSeconds)*time.Second, request.TTL))
	a.warn(c.changedTime("lifetime", 0, request.Lifetime))
	return a.emitOnce(publishOutput{strings.TrimPrefix(name.Name, "/ipns/"), string(name.Path), c.flag("quieter", false)})
}

// recordTimes parses the options ttl and lifetime, and returns the nearest values that an owned name can have.
// An absent option keeps the name's value.
func (c *call) recordTimes(name api.OwnedName) (ttl, lifetime time.Duration, err error) {
	if c.has("lifetime") {
		if lifetime, err = time.ParseDuration(c.text("lifetime")); err != nil {
			return 0, 0, fmt.Errorf("error parsing lifetime option: %w", err)
		}
		if lifetime <= 0 {
			return 0, 0, fmt.Errorf("lifetime must be greater than zero, got %s", lifetime)
		}
	}
	validity := cmp.Or(lifetime, time.Duration(name.LifetimeSeconds)*time.Second)
	if ttl = min(validity, time.Duration(name.TTLSeconds)*time.Second); c.has("ttl") {
		ttl, err = time.ParseDuration(c.text("ttl"))
	}
	switch {
	case err != nil:
		return 0, 0, err
	case ttl < 0:
		return 0, 0, fmt.Errorf("ttl must not be negative, got %s", ttl)
	case ttl > validity:
		return 0, 0, fmt.Errorf("ttl (%s) must not be greater than lifetime (%s)", ttl, validity)
	case lifetime > 0:
		lifetime = min(max(lifetime.Truncate(time.Second), api.MinNameLifetime), api.MaxNameLifetime)
	}
	return min(max(ttl.Truncate(time.Second), time.Second), api.MaxNameLifetime), lifetime, nil
}

// changedTime returns a warning if recordTimes has not used the value of an option, or else before, and otherwise "".
func (c *call) changedTime(option string, before, used time.Duration) string {
	asked, err := time.ParseDuration(c.text(option))
	if err != nil { // it is absent
		asked = before
	}
	if asked.Truncate(time.Second) == used {
		return ""
	}
	return fmt.Sprintf("the name's %s is %s instead of %s, because a lifetime must be from %s to %s, and a ttl from 1s to the lifetime", option,
		syntax.DurationText(used), syntax.DurationText(asked), syntax.DurationText(api.MinNameLifetime), syntax.DurationText(api.MaxNameLifetime))
}

// target returns what a path below one of the caller's owned names points to, or "".
func (k *keyring) target(path string) string {
	name, below, _ := strings.Cut(strings.TrimPrefix(path, "/ipns/"), "/")
	key, found := k.ownedByID(decodeKeyID(name))
	switch {
	case !found || key.owned.Path == "":
		return ""
	case below == "":
		return string(key.owned.Path)
	}
	return string(key.owned.Path) + "/" + below
}

// resolveName implements name resolve. The caller's own names bypass the node's cache, so every peer
// shows a publication at once.
func (k *keyring) resolveName(ctx context.Context, c *call, a *response) error {
	out := resolveOutput{k.target(c.args[0])}
	if out.Path == "" || strings.HasPrefix(out.Path, "/ipns/") && c.flag("recursive", true) {
		if err := k.mayRead(); err != nil {
			return err
		}
		body, err := k.queryNode(ctx, c, "name/resolve", cmp.Or(out.Path, c.args[0]), "offline", "recursive", "nocache", "dht-timeout")
		if err == nil {
			err = json.Unmarshal(body, &out)
		}
		if err != nil {
			return err
		}
	}
	if a.stream {
		return a.emit(out)
	}
	return a.emitOnce(out)
}

// mayRead fails unless the caller may have the node look up names and content.
func (k *keyring) mayRead() error {
	if err := httproute.Permit(k.caller, api.ScopeRead); err != nil && !k.caller.May(api.ScopeNode) {
		return err
	}
	return nil
}

// queryNode is like callNode, and passes on the named options of c.
func (k *keyring) queryNode(ctx context.Context, c *call, command, arg string, options ...string) ([]byte, error) {
	query := url.Values{"arg": {arg}}
	for _, name := range options {
		if c.has(name) {
			query.Set(name, c.text(name))
		}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, kuborpc.Root+"/"+command+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	rec := record(k.deps.Node, r, maxNodeResponse)
	return rec.body.Bytes(), rec.err()
}
