package ipnskey

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"

	"github.com/libp2p/go-libp2p/core/crypto"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfast-ipfs/holdfast/api"
)

// generate returns a key with its two encodings.
func generate(t testing.TB, keyType int) (key crypto.PrivKey, protobuf, text []byte) {
	key, _, err := crypto.GenerateKeyPair(keyType, 2048)
	if err != nil {
		t.Fatal(err)
	}
	protobuf, _ = crypto.MarshalPrivateKey(key)
	std, _ := crypto.PrivKeyToStdKey(key)
	if pointer, ok := std.(*ed25519.PrivateKey); ok {
		std = *pointer
	}
	der, _ := x509.MarshalPKCS8PrivateKey(std)
	if keyType == crypto.Secp256k1 {
		header, _ := hex.DecodeString("303e020100301006072a8648ce3d020106052b8104000a042730250201010420")
		scalar, _ := key.Raw()
		der = append(header, scalar...)
	}
	return key, protobuf, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

func TestParse(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	for _, keyType := range crypto.KeyTypes {
		want, protobuf, text := generate(t, keyType)
		windows := append([]byte("\uFEFF"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))...)
		utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text) // from PowerShell's >
		for i, data := range [][]byte{protobuf, text, windows, utf16, bytes.ReplaceAll(text, []byte("\n"), []byte("\r"))} {
			if got, err := Parse(data); err != nil || !got.Equals(want) {
				t.Errorf("type %d, form %d: %v", keyType, i, err)
			}
		}
	}
	_, protobuf, text := generate(t, crypto.Ed25519)
	_, other, _ := generate(t, crypto.Ed25519)
	for what, data := range map[string][]byte{
		"empty": nil, "truncated": protobuf[:40], "two keys": slices.Concat(text, text),
		"encrypted":           bytes.ReplaceAll(text, []byte("PRIVATE"), []byte("ENCRYPTED PRIVATE")),
		"another public part": slices.Concat(protobuf[:36], other[36:]),
		"zero on secp256k1":   append([]byte{8, 2, 18, 32}, make([]byte, 32)...),
	} {
		if _, err := Parse(data); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestParseBase64(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	encode := base64.StdEncoding.EncodeToString
	for _, keyType := range crypto.KeyTypes {
		want, protobuf, text := generate(t, keyType)
		block, _ := pem.Decode(text)
		plain := encode(protobuf)
		for i, form := range []string{plain, "\uFEFF" + plain[:20] + "\r\n" + plain[20:] + " \r\n", `"` + plain + `"`, `{"private_key":"` + plain + `"}`,
			base64.RawURLEncoding.EncodeToString(protobuf), encode(text), encode(block.Bytes)} {
			if got, err := Parse([]byte(form)); err != nil || !got.Equals(want) {
				t.Errorf("type %d, form %d: %v", keyType, i, err)
			}
		}
		for i, form := range []string{plain[:20], "{}", encode(slices.Concat(text, text))} {
			if _, err := Parse([]byte(form)); api.CodeOf(err) != api.CodeInvalid {
				t.Errorf("type %d, invalid form %d: %v", keyType, i, err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, keyType := range []int{crypto.Ed25519, crypto.Secp256k1, crypto.ECDSA} {
		_, protobuf, text := generate(f, keyType)
		f.Add(protobuf)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		key, err := Parse(data)
		if err != nil {
			return
		}
		stored, _ := crypto.MarshalPrivateKey(key)
		if again, err := Parse(stored); err != nil || !again.Equals(key) {
			t.Errorf("an accepted key cannot be read back: %v", err)
		}
	})
}

func TestIndentedPEM(t *testing.T) {
	der, _ := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	text := "\n" + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	if _, err := Parse([]byte(strings.ReplaceAll(text, "\n", "\n    "))); err != nil {
		t.Error(err)
	}
}
