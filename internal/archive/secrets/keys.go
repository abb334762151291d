package secrets

import (
	"errors"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// ParseRecipients parses age and SSH public keys. Errors have code invalid, and do not quote the input,
// which may be a private key.
func ParseRecipients(keys []string) ([]age.Recipient, error) {
	var recipients []age.Recipient
	for i, key := range keys {
		recipient, err := parseRecipient(strings.TrimSpace(key))
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "recipient %d %w", i+1, err)
		}
		recipients = append(recipients, recipient)
	}
	if len(recipients) > 1 {
		if _, err := age.Encrypt(io.Discard, recipients...); err != nil {
			return nil, api.Errorf(api.CodeInvalid, "these recipients cannot be combined; use only post-quantum keys (age1pq1...), or none: %w", err)
		}
	}
	return recipients, nil
}

func parseRecipient(key string) (age.Recipient, error) {
	if upper := strings.ToUpper(key); strings.Contains(upper, "AGE-SECRET-KEY-") || strings.Contains(upper, "PRIVATE KEY-") {
		return nil, errors.New("is a private key, which must stay outside the cluster; " +
			"give its public key, which 'age-keygen -y FILE' or 'ssh-keygen -y -f FILE' prints")
	}
	if !strings.Contains(key, "\n") {
		//lint:ignore SA1019 stored schedules and scripts have SSH keys
		if recipient, err := agessh.ParseRecipient(key); err == nil {
			return recipient, nil
		}
		//lint:ignore SA1019 stored schedules and scripts have X25519 keys
		if recipients, err := age.ParseRecipients(strings.NewReader(key)); err == nil {
			return recipients[0], nil
		}
	}
	return nil, errors.New("is not a public key; give one from 'age-keygen' (age1...), " +
		"or an SSH key (ssh-ed25519 ..., or ssh-rsa ... with at least 2048 bits)")
}

// ReadIdentities reads a file from age-keygen, or an SSH private key without a passphrase. Errors have
// code invalid, and quote neither the path nor the text.
func ReadIdentities(path string) ([]age.Identity, error) {
	file, err := textfile.ReadFile(path)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "%w", err)
	}
	var lines []string
	for line := range strings.Lines(file) {
		lines = append(lines, strings.TrimSpace(line))
	}
	text := strings.Join(lines, "\n")
	if identities, err := age.ParseIdentities(strings.NewReader(text)); err == nil {
		return identities, nil
	}
	identity, err := agessh.ParseIdentity([]byte(text))
	if err == nil {
		return []age.Identity{identity}, nil
	}
	_, notPublic := parseRecipient(strings.TrimSpace(text))
	switch _, protected := errors.AsType[*ssh.PassphraseMissingError](err); {
	case protected:
		return nil, api.Errorf(api.CodeInvalid, "the SSH key has a passphrase; remove it from a copy with 'ssh-keygen -p -f COPY'")
	case strings.HasPrefix(text, "age-encryption.org/"), strings.HasPrefix(text, "-----BEGIN AGE ENCRYPTED"):
		return nil, api.Errorf(api.CodeInvalid, "the file is encrypted; decrypt it with 'age -d FILE'")
	case notPublic == nil:
		return nil, api.Errorf(api.CodeInvalid, "the file has a public key; give the file with the private key")
	}
	return nil, api.Errorf(api.CodeInvalid, "the file has no valid private key; give one from 'age-keygen', or an Ed25519 or RSA key from 'ssh-keygen'")
}
