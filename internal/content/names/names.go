package names

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordTTL is how long resolvers may cache a record, and so the delay before they see an update.
const recordTTL = "1m"

var keyPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,139}$`)

// Service reads and updates the names of one node.
type Service struct {
	node      http.Handler
	writeLock chan struct{} // makes an update atomic; a channel so that waiting can be cancelled
}

// New returns a Service for the node with the given Kubo RPC handler.
func New(node http.Handler) *Service {
	return &Service{node: node, writeLock: make(chan struct{}, 1)}
}

// kuboKey is a key in Kubo's responses.
type kuboKey struct {
	Name string
	ID   string `json:"Id"`
}

// Name returns the name of a key, or an error with code not_found.
func (s *Service) Name(ctx context.Context, key string) (api.Name, error) {
	if !keyPattern.MatchString(key) {
		return api.Name{}, api.Errorf(api.CodeInvalid, "invalid key name; use up to 140 letters, digits, dots, hyphens and underscores")
	}
	var list struct{ Keys []kuboKey }
	if err := s.call(ctx, "key/list", url.Values{}, &list); err != nil {
		return api.Name{}, err
	}
	for _, found := range list.Keys {
		if found.Name == key {
			return s.resolve(ctx, found)
		}
	}
	return api.Name{}, api.Errorf(api.CodeNotFound, "the IPFS node of this peer has no key %q", key)
}

// resolve reads the node's own copy of the key's record.
func (s *Service) resolve(ctx context.Context, key kuboKey) (api.Name, error) {
	name := api.Name{Key: key.Name, Name: api.Path("/ipns/" + key.ID)}
	var resolved struct{ Path api.Path }
	err := s.call(ctx, "name/resolve", url.Values{"arg": {key.ID}, "offline": {"true"}, "nocache": {"true"}}, &resolved)
	// Kubo reports an absent or expired record like any other failure of the command.
	if err != nil && (ctx.Err() != nil || !errors.As(err, new(commandError))) {
		return api.Name{}, err
	}
	name.Path = resolved.Path
	return name, nil
}

// PublishName applies an update to the name of a key, which it creates if necessary.
func (s *Service) PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error) {
	select {
	case s.writeLock <- struct{}{}:
		defer func() { <-s.writeLock }()
	case <-ctx.Done():
		return api.Name{}, ctx.Err()
	}
	name, err := s.Name(ctx, key)
	if errors.Is(err, api.ErrNotFound) && update.Previous == "" && update.Name == "" {
		var created kuboKey
		if err = s.call(ctx, "key/gen", url.Values{"arg": {key}, "type": {"ed25519"}}, &created); err == nil {
			name, err = s.resolve(ctx, created)
		}
	}
	if err == nil && update.Name != "" && update.Name != name.Name {
		return api.Name{}, api.Errorf(api.CodeNotFound, "the key %q of this peer has the name %s, which differs from the parameter name", key, name.Name)
	}
	if err != nil || !update.Cid.Defined() {
		return name, err
	}
	if name.Path != update.Previous {
		return api.Name{}, api.Errorf(api.CodeConflict, "%s points to %q, which differs from the parameter previous; read the name again",
			name.Name, name.Path)
	}
	return s.publish(ctx, name, api.Path("/ipfs/"+update.Cid.String()))
}

// publish points a name to target and reads it back, because Kubo reports success even if its routing
// has rejected the record.
func (s *Service) publish(ctx context.Context, before api.Name, target api.Path) (api.Name, error) {
	// The content may be on other peers only, so the node must not try to resolve it.
	failure := s.call(ctx, "name/publish", url.Values{"arg": {string(target)}, "key": {before.Key}, "ttl": {recordTTL}, "resolve": {"false"}}, &struct{}{})
	name, err := s.Name(ctx, before.Key)
	if err == nil && name.Path != target && (failure == nil || name.Path != before.Path) {
		return api.Name{}, api.Errorf(api.CodeConflict, "%s points to %q after the update, because another node has published a newer record; "+
			"read the name again", name.Name, name.Path)
	}
	if failure != nil {
		return api.Name{}, failure
	}
	return name, err
}
