package dist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"aead.dev/minisign"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// SecretKey signs releases. It is a minisign key.
type SecretKey struct{ key minisign.PrivateKey }

// PublicKey verifies releases.
type PublicKey struct{ key minisign.PublicKey }

// String returns the key as 'minisign -P' takes it.
func (k PublicKey) String() string { return k.key.String() }

func (k *SecretKey) public() PublicKey { return PublicKey{k.key.Public().(minisign.PublicKey)} }

// WriteKeyPair creates a key pair in two new files. An empty password leaves the secret key unencrypted.
func WriteKeyPair(secretPath, publicPath, password string) (PublicKey, error) {
	public, secret, err := minisign.GenerateKey(nil)
	if err != nil {
		return PublicKey{}, err
	}
	secretText, err := secret.MarshalText()
	if password != "" {
		secretText, err = minisign.EncryptKey(password, secret)
	}
	if err != nil {
		return PublicKey{}, err
	}
	publicText, _ := public.MarshalText() // documented never to fail
	if err := createKeyFile(secretPath, secretText, 0o600); err != nil {
		return PublicKey{}, err
	}
	if err := createKeyFile(publicPath, publicText, 0o644); err != nil {
		return PublicKey{}, errors.Join(err, os.Remove(secretPath))
	}
	return PublicKey{public}, nil
}

func createKeyFile(path string, text []byte, mode os.FileMode) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s exists, and a key is never overwritten; choose another name", path)
	}
	if err != nil {
		return err
	}
	_, err = file.Write(append(bytes.TrimSpace(text), '\n'))
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// keyLine returns the line of a key file that holds the key, or "" unless there is exactly one.
func keyLine(text string) (key string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "untrusted comment:") {
			continue
		}
		if key != "" {
			return ""
		}
		key = line
	}
	return key
}

// ReadSecretKey reads a key file. It calls password only if the key is encrypted. Errors do not quote
// path, which may be the key itself by mistake.
func ReadSecretKey(path string, password func() (string, error)) (*SecretKey, error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var k SecretKey
	line := []byte(keyLine(text))
	if !minisign.IsEncrypted(line) {
		if k.key.UnmarshalText(line) != nil || !minisign.Verify(k.public().key, nil, minisign.Sign(k.key, nil)) {
			return nil, errors.New("the file is not a minisign secret key, or is damaged; 'cluster-ctl dist keygen' creates one")
		}
		return &k, nil
	}
	secret, err := password()
	if err != nil {
		return nil, err
	}
	if k.key, err = minisign.DecryptKey(secret, line); err != nil {
		return nil, errors.New("the password is wrong, or the key is damaged")
	}
	return &k, nil
}

// ReadPublicKey takes a public key, or the path of its file.
func ReadPublicKey(keyOrPath string) (k PublicKey, err error) {
	if k.key.UnmarshalText([]byte(keyOrPath)) == nil {
		return k, nil
	}
	text, err := textfile.ReadFile(keyOrPath)
	if err != nil {
		return k, err
	}
	if k.key.UnmarshalText([]byte(keyLine(text))) != nil {
		return k, errors.New("the file is not a minisign public key; use the publisher's .pub file")
	}
	return k, nil
}

// secretKeyPattern matches a minisign secret key, encrypted or not, in a text file.
var secretKeyPattern = regexp.MustCompile(`(?m)^\s*RW(RTY0I|QAAEI)[A-Za-z0-9+/]{200}`)

// checkNotSecret keeps a key that was left in the release directory from being published.
func checkNotSecret(file node) error {
	content, err := file.open()
	if err != nil {
		return err
	}
	defer content.Close()
	head, err := io.ReadAll(io.LimitReader(content, 1024))
	text, _ := io.ReadAll(textfile.NewUncheckedReader(bytes.NewReader(head))) // as ReadSecretKey reads it; other files need not be text
	if secretKeyPattern.Match(head) || secretKeyPattern.Match(text) {
		return errors.New("this is a secret key, which would be published; move it out of the directory")
	}
	return err
}

// sign returns the signature of a checksum file. The signed comment names the release, so that its
// files cannot be passed off as another version. The signature depends on nothing but the arguments.
func (k *SecretKey) sign(sums []byte, release string) []byte {
	message := minisign.NewReader(bytes.NewReader(sums))
	_, _ = io.Copy(io.Discard, message) // memory cannot fail
	return message.SignWithComments(k.key, release, "signature from minisign secret key")
}

// verify checks the signature of a checksum file and returns its signed comment.
func (k PublicKey) verify(sums, signatureText []byte) (string, error) {
	var signature minisign.Signature
	switch {
	case signature.UnmarshalText(signatureText) != nil:
		return "", fmt.Errorf("%s is not a minisign signature", signatureFile)
	case signature.KeyID != k.key.ID():
		return "", fmt.Errorf("the release is signed with the key %016X, not with the given key %016X", signature.KeyID, k.key.ID())
	case !minisign.Verify(k.key, sums, signatureText):
		return "", fmt.Errorf("the signature does not match %s; do not use these files", sumsFile)
	}
	return signature.TrustedComment, nil
}
