package ipfsproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Key sizes in bits.
const (
	anySize        = -1
	curveBits      = 256
	defaultRSABits = 2048
	maxTenantBits  = 4096 // a larger RSA key takes many seconds to generate
)

func errKeyExists(label string) error { return fmt.Errorf("key with name '%s' already exists", label) }

// generate implements key gen.
func (k *keyring) generate(ctx context.Context, c *call, a *response) error {
	if _, exists := k.byLabel(c.args[0]); exists {
		return errKeyExists(c.args[0])
	}
	return k.create(c, a, func(label string) (api.OwnedName, error) {
		algorithm, bits, err := k.keyType(c)
		if err != nil {
			return api.OwnedName{}, err
		}
		if algorithm == crypto.Ed25519 {
			return k.deps.Names.Create(ctx, label)
		}
		key, _, err := crypto.GenerateKeyPair(algorithm, bits)
		if err != nil {
			return api.OwnedName{}, err
		}
		data, err := crypto.MarshalPrivateKey(key)
		if err != nil {
			return api.OwnedName{}, err
		}
		return k.store(ctx, label, data)
	})
}

// keyType parses the options of key gen.
func (k *keyring) keyType(c *call) (algorithm, bits int, err error) {
	name, bits := cmp.Or(c.text("type"), "ed25519"), c.integer("size", anySize)
	algorithm, known := map[string]int{"ed25519": crypto.Ed25519, "secp256k1": crypto.Secp256k1, "rsa": crypto.RSA}[name]
	switch {
	case !known:
		err = fmt.Errorf("unrecognized key type: %.40s", name)
	case bits == anySize:
		bits = defaultRSABits // the other types ignore it
	case algorithm != crypto.RSA && bits != curveBits:
		err = fmt.Errorf("invalid key size %d: %s keys are always %d bits", bits, name, curveBits)
	case bits > maxTenantBits && !k.caller.May(api.ScopeNode):
		err = fmt.Errorf("invalid key size %d: use at most %d bits, or generate the key yourself and import it", bits, maxTenantBits)
	}
	return algorithm, bits, err
}

// importKey implements key import. Unlike in Kubo, repeating it succeeds, so a script can import one key
// through several peers.
func (k *keyring) importKey(ctx context.Context, c *call, a *response) error {
	if key, exists := k.byLabel(c.args[0]); exists && key.owned == nil {
		return errKeyExists(key.label)
	}
	if format := c.text("format"); !slices.Contains([]string{"", "libp2p-protobuf-cleartext", "pem-pkcs8-cleartext"}, format) {
		return fmt.Errorf("unrecognized import format: %.40s", format)
	}
	return k.create(c, a, func(label string) (api.OwnedName, error) {
		file, err := c.file()
		if err != nil {
			return api.OwnedName{}, err
		}
		data, err := io.ReadAll(io.LimitReader(file, api.MaxNameKeyBytes+1)) // Import refuses a longer one
		if err != nil {
			return api.OwnedName{}, err
		}
		return k.store(ctx, label, data)
	})
}

// file returns the command's file argument.
func (c *call) file() (io.Reader, error) {
	c.readsOneFile = true
	part, err := c.upload.NextPart()
	if err != nil {
		return nil, fmt.Errorf("expected a file argument: %w", err)
	}
	return part, nil
}

func (k *keyring) store(ctx context.Context, label string, key api.PrivateKey) (api.OwnedName, error) {
	return k.deps.Names.Import(ctx, api.NameImport{Label: label, Key: key, NameTarget: api.NameTarget{NoPin: true}})
}

// create checks a request for a new key, and responds with the one that add gives to the cluster.
func (k *keyring) create(c *call, a *response, add func(label string) (api.OwnedName, error)) error {
	label := c.args[0]
	_, exists := k.byLabel(label)
	encode, err := c.keyEncoder()
	switch err, local := cmp.Or(err, api.ValidateNameLabel(label)), c.flag(localOption.name, false); {
	case err != nil:
		return err
	case local && exists:
		return errKeyExists(label)
	case local:
		return api.Errorf(api.CodeForbidden, "forbidden: a key of the IPFS node needs the scope node; omit --local")
	}
	name, err := add(label)
	if exists && errors.Is(err, api.ErrConflict) {
		return errKeyExists(label)
	}
	if err != nil {
		return err
	}
	return a.emitOnce(keyOutput{label, encode(decodeKeyID(name.Name))})
}

// list implements key ls. As in Kubo, self comes first and the others are sorted.
func (k *keyring) list(_ context.Context, c *call, a *response) error {
	encode, err := c.keyEncoder()
	if err != nil {
		return fmt.Errorf("cannot get key encoder: %w", err)
	}
	keys := make([]keyOutput, len(k.keys))
	for i, key := range k.keys {
		keys[i] = keyOutput{key.label, encode(key.id)}
	}
	others := keys
	if len(keys) > 0 && keys[0].Name == selfKey {
		others = keys[1:]
	}
	slices.SortStableFunc(others, func(a, b keyOutput) int { return strings.Compare(a.Name, b.Name) })
	keys = slices.CompactFunc(keys, func(a, b keyOutput) bool { return a.Name == b.Name }) // a label selects the first
	return a.emitOnce(keyListOutput{keys, c.flag("l", false)})
}

// changeable returns the key that a command removes or renames.
func (k *keyring) changeable(verb, label string) (ipnsKey, error) {
	key, found := k.byLabel(label)
	switch {
	case label == selfKey:
		return key, fmt.Errorf("cannot %s key with name 'self'", verb)
	case !found:
		return key, fmt.Errorf("no key named %s was found", label)
	}
	return key, nil
}

// remove implements key rm.
func (k *keyring) remove(ctx context.Context, c *call, a *response) error {
	encode, err := c.keyEncoder()
	if err != nil {
		return err
	}
	out := keyListOutput{long: c.flag("l", false)}
	for _, label := range c.args {
		key, err := k.changeable("remove", label)
		if err == nil {
			err = k.delete(ctx, key)
		}
		if err != nil {
			return err
		}
		out.Keys = append(out.Keys, keyOutput{label, encode(key.id)})
	}
	return a.emitOnce(out)
}

func (k *keyring) delete(ctx context.Context, key ipnsKey) error {
	if key.owned != nil {
		return k.deps.Names.Remove(ctx, key.owned.Name)
	}
	_, err := k.callNode(ctx, "key/rm", key.label)
	return err
}

// rename implements key rename. A key stays with the node or the cluster.
func (k *keyring) rename(ctx context.Context, c *call, a *response) error {
	encode, err := c.keyEncoder()
	if err != nil {
		return err
	}
	key, err := k.changeable("rename", c.args[0])
	if err != nil {
		return err
	}
	to := c.args[1]
	other, taken := k.byLabel(to)
	switch invalid := api.ValidateNameLabel(to); {
	case to == key.label:
		return a.emitOnce(keyRenameOutput{to, to, encode(key.id), false})
	case to == selfKey:
		return errors.New("cannot overwrite key with name 'self'")
	case key.owned != nil && invalid != nil:
		return invalid
	case taken && !c.flag("force", false):
		return errors.New("key by that name already exists, refusing to overwrite")
	case taken:
		if err := k.delete(ctx, other); err != nil {
			return err
		}
	}
	if key.owned != nil {
		_, err = k.deps.Names.Rename(ctx, key.owned.Name, to)
	} else {
		_, err = k.callNode(ctx, "key/rename", key.label, to)
	}
	if err != nil {
		return err
	}
	return a.emitOnce(keyRenameOutput{key.label, to, encode(key.id), taken})
}
