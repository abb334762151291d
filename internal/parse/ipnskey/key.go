package ipnskey

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"io"
	"regexp"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// indentation is what a PEM block has if it was copied from YAML.
var indentation = regexp.MustCompile(`(?m)^[ \t]+`)

// Parse reads an Ed25519, RSA, secp256k1 or ECDSA key, as a libp2p protobuf or as PKCS #8 in PEM. Either may
// be plain base64 instead. Errors have code invalid, and quote nothing of data.
func Parse(data []byte) (crypto.PrivKey, error) {
	key, err := crypto.UnmarshalPrivateKey(data)
	text, _ := io.ReadAll(io.LimitReader(textfile.NewUncheckedReader(bytes.NewReader(data)), api.MaxNameKeyBytes)) // other formats have no PEM block
	if block, rest := pem.Decode(indentation.ReplaceAll(text, nil)); err != nil && block != nil {
		if block.Type != "PRIVATE KEY" || bytes.Contains(rest, []byte("-----BEGIN")) {
			return nil, api.Errorf(api.CodeInvalid, "the PEM file must have one unencrypted PRIVATE KEY; convert it with 'openssl pkey'")
		}
		key, err = parsePKCS8(block.Bytes)
	} else if err != nil {
		key, err = parseBase64(text)
	}
	if err != nil || !signs(key) {
		return nil, api.Errorf(api.CodeInvalid, "this is not a valid Ed25519, secp256k1, ECDSA or RSA (2048 to 8192 bits) private key; "+
			"use a file from 'ipfs key export' or 'cluster-ctl name export', or its base64")
	}
	return key, nil
}

// Name returns the IPNS name of a key, as /ipns/KEY.
func Name(key crypto.PrivKey) (string, error) {
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return "", err
	}
	return api.ParseIPNSName(id.String())
}

// signs reports whether a key matches its public part. An Ed25519 file states both, so it could otherwise
// claim any name.
func signs(key crypto.PrivKey) bool {
	message := []byte("holdfast key check")
	signature, err := key.Sign(message)
	if err != nil {
		return false
	}
	encoded, err := crypto.MarshalPublicKey(key.GetPublic())
	if err != nil {
		return false
	}
	public, err := crypto.UnmarshalPublicKey(encoded) // as resolvers do
	if err != nil {
		return false
	}
	valid, err := public.Verify(message, signature)
	return valid && err == nil
}

// parseBase64 reads a key as Kubo's configuration and the REST API show it: bare, in quotes, or in the whole response of an export.
func parseBase64(text []byte) (crypto.PrivKey, error) {
	if exported := (api.NameKey{}); json.Unmarshal(text, &exported) == nil {
		return crypto.UnmarshalPrivateKey(exported.Key)
	}
	bare := strings.Trim(strings.Join(strings.Fields(string(text)), ""), `"=`)
	data, err := base64.RawStdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(bare))
	if err != nil {
		return nil, err
	}
	if key, err := crypto.UnmarshalPrivateKey(data); err == nil {
		return key, nil
	}
	if block, rest := pem.Decode(data); block != nil && len(bytes.TrimSpace(rest)) == 0 {
		data = block.Bytes
	}
	return parsePKCS8(data)
}

func parsePKCS8(der []byte) (crypto.PrivKey, error) {
	if scalar := secp256k1Scalar(der); scalar != nil {
		return crypto.UnmarshalSecp256k1PrivateKey(scalar)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, err
	}
	if value, ok := parsed.(ed25519.PrivateKey); ok {
		parsed = &value
	}
	key, _, err := crypto.KeyPairFromStdKey(parsed)
	if err != nil {
		return nil, err
	}
	encoded, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return crypto.UnmarshalPrivateKey(encoded) // checks the size of an RSA key
}

// secp256k1Scalar returns the private value of a key on the curve that crypto/x509 lacks, or nil. See RFC 5915.
func secp256k1Scalar(der []byte) []byte {
	var outer struct {
		Version   int
		Algorithm struct{ Type, Curve asn1.ObjectIdentifier }
		Key       []byte
	}
	var inner struct {
		Version int
		Scalar  []byte
	}
	if _, err := asn1.Unmarshal(der, &outer); err != nil || outer.Algorithm.Curve.String() != "1.3.132.0.10" {
		return nil
	}
	if _, err := asn1.Unmarshal(outer.Key, &inner); err != nil {
		return nil
	}
	return inner.Scalar
}
