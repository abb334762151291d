package ipfsproxy

import (
	"context"
	"io"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/multiformats/go-multibase"
)

// signedPrefix is Kubo's prefix of signed data, which keeps a signature from being valid for an IPNS record.
const signedPrefix = "libp2p-key signed message:"

// signedMessage reads the data of key sign or key verify. The command's body limit bounds it.
func (c *call) signedMessage() ([]byte, error) {
	file, err := c.file()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.MultiReader(strings.NewReader(signedPrefix), file))
}

// sign implements key sign.
func (k *keyring) sign(ctx context.Context, c *call, a *response) error {
	encode, err := c.keyEncoder()
	if err != nil {
		return err
	}
	key, err := k.selected(c)
	if err != nil {
		return err
	}
	message, err := c.signedMessage()
	if err != nil {
		return err
	}
	private, err := k.deps.Names.PrivateKey(ctx, key.owned.Name)
	if err != nil {
		return err
	}
	signature, err := private.Sign(message)
	if err != nil {
		return err
	}
	return a.emit(signatureOutput{Key: keyOutput{key.label, encode(key.id)}, Signature: multibase.MustNewEncoder(multibase.Base64url).Encode(signature)})
}

// verify implements key verify.
func (k *keyring) verify(ctx context.Context, c *call, a *response) error {
	encode, err := c.keyEncoder()
	if err != nil {
		return err
	}
	_, signature, err := multibase.Decode(c.text("signature"))
	if err != nil {
		return err
	}
	key, public, err := k.publicKey(ctx, c)
	if err != nil {
		return err
	}
	message, err := c.signedMessage()
	if err != nil {
		return err
	}
	valid, err := public.Verify(message, signature)
	if err != nil {
		return err
	}
	return a.emit(signatureOutput{Key: keyOutput{key.label, encode(key.id)}, SignatureValid: &valid})
}

// publicKey returns the key that the option key names: one of the cluster, or any whose ID contains it.
func (k *keyring) publicKey(ctx context.Context, c *call) (ipnsKey, crypto.PubKey, error) {
	id := decodeKeyID(c.text("key"))
	if public, err := id.ExtractPublicKey(); err == nil {
		return ipnsKey{id: id}, public, nil
	}
	key, err := k.selected(c)
	if err != nil {
		return key, nil, err
	}
	private, err := k.deps.Names.PrivateKey(ctx, key.owned.Name)
	if err != nil {
		return key, nil, err
	}
	return key, private.GetPublic(), nil
}
