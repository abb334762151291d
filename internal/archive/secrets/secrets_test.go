package secrets

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

var testWebhook = api.StoredWebhook{Key: "whsec_a2V5", Webhook: api.Webhook{ID: "0123456789abcdef", Name: "ci", Namespace: "default",
	URL: "https://app.example/a?b&c", Types: []api.EventType{api.EventPinPinned}, AllNamespaces: true,
	Created: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), Creator: "user:ann"}}

// testPinset has a webhook, a name, a record without a secret and a schedule.
type testPinset struct{ failure error }

func (p testPinset) Webhooks(string) iter.Seq2[api.StoredWebhook, error] {
	return func(yield func(api.StoredWebhook, error) bool) { yield(testWebhook, p.failure) }
}

func (p testPinset) Records(string, string) iter.Seq2[state.Record, error] {
	return func(yield func(state.Record, error) bool) {
		for _, kind := range []string{"backup_schedule", "cluster_secret", "follow", "name"} {
			if record, _, _ := p.RecordSecret(state.RecordKey{Kind: kind, Namespace: "acme", Name: "a"}); !yield(record, nil) {
				return
			}
		}
	}
}

func (testPinset) RecordSecret(key state.RecordKey) (state.Record, state.Secret, error) {
	return state.Record{RecordKey: key, Value: `{"sequence":18446744073709551615}`, HasSecret: key.Kind != "follow"}, state.Secret{0, 255}, nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func readIdentities(t *testing.T, text string) ([]age.Identity, error) {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadIdentities(path)
}

func sshKeys() (public, private string, key ed25519.PrivateKey) {
	key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	return string(ssh.MarshalAuthorizedKey(must(ssh.NewPublicKey(key.Public())))), string(pem.EncodeToMemory(must(ssh.MarshalPrivateKey(key, "")))), key
}

func TestEveryRecipientOpensTheSecrets(t *testing.T) {
	//lint:ignore SA1019 users have such keys, and only they combine with SSH keys
	key := must(age.GenerateX25519Identity())
	sshPublic, sshPrivate, _ := sshKeys()
	var sealed bytes.Buffer
	if err := Seal(&sealed, testPinset{}, must(ParseRecipients([]string{" " + key.Recipient().String(), sshPublic}))); err != nil {
		t.Fatal(err)
	}
	want := []Record{{Kind: "name", Namespace: "acme", Name: "a", Value: `{"sequence":18446744073709551615}`, Secret: []byte{0, 255}}}
	for _, file := range []string{"\ufeff# a comment\r\n " + key.String() + " \r\n", sshPrivate} {
		got := must(Open(bytes.NewReader(sealed.Bytes()), must(readIdentities(t, file))))
		if !reflect.DeepEqual(got.Records, want) || len(got.Webhooks) != 1 || !reflect.DeepEqual(got.Webhooks[0].Stored(), testWebhook) {
			t.Errorf("got %+v", got)
		}
	}
	if n := Count(testPinset{}); n != 2 {
		t.Errorf("counted %d secrets", n)
	}
	if _, err := Open(bytes.NewReader(sealed.Bytes()), []age.Identity{must(age.GenerateHybridIdentity())}); api.CodeOf(err) != api.CodeForbidden {
		t.Errorf("another key: %v", err)
	}
	if _, err := Open(bytes.NewReader(sealed.Bytes()[:sealed.Len()-1]), []age.Identity{key}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("truncated: %v", err)
	}
	if err := Seal(io.Discard, testPinset{io.ErrClosedPipe}, []age.Recipient{key.Recipient()}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("unreadable pinset: %v", err)
	}
}

// The first case fixes the stored format.
func TestOpenChecksTheContents(t *testing.T) {
	const valid = `{"version":1,"records":[{"kind":"name","namespace":"a","name":"b","value":"{}","secret":"AP8="}],
		"webhooks":[{"id":"0123456789abcdef","namespace":"a","url":"https://app.example","types":["pin.pinned"],"secret":"s"}]}`
	key := must(age.GenerateHybridIdentity())
	for _, test := range []struct{ old, new, problem string }{
		{"", "", "<nil>"}, {`:1,`, `:2,`, "upgrade"}, {`"version":1,`, ``, "version"}, {"https", "file", "http or https"},
		{`"s"`, `""`, "needs a secret"}, {`"kind":"name"`, `"kind":"backup_schedule"`, "not a record that a backup has"},
		{`"kind":"name"`, `"kind":"cluster_secret"`, "not a record that a backup has"},
	} {
		var sealed bytes.Buffer
		w := must(age.Encrypt(&sealed, key.Recipient()))
		must(io.WriteString(w, strings.Replace(valid, test.old, test.new, 1)))
		must(0, w.Close())
		if _, err := Open(&sealed, []age.Identity{key}); !strings.Contains(fmt.Sprint(err), test.problem) {
			t.Errorf("with %s: %v", test.new, err)
		}
	}
}

func TestWrongKeysAreExplainedAndNotQuoted(t *testing.T) {
	//lint:ignore SA1019 users have such keys, and only they combine with SSH keys
	key := must(age.GenerateX25519Identity())
	sshPublic, sshPrivate, sshKey := sshKeys()
	check := func(text, want string, err error) {
		t.Helper()
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) || len(text) > 60 && strings.Contains(err.Error(), text[40:60]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for text, want := range map[string]string{
		key.String(): "is a private key", strings.ToLower(key.String()): "is a private key", sshPrivate: "is a private key",
		"": "not a public key", "# comment": "not a public key", key.Recipient().String() + "x": "not a public key",
		must(age.GenerateHybridIdentity()).Recipient().String(): "cannot be combined",
	} {
		_, err := ParseRecipients([]string{sshPublic, text})
		check(text, want, err)
	}
	for text, want := range map[string]string{
		key.Recipient().String(): "has a public key", sshPublic: "has a public key", key.String() + "X": "no valid private key", "": "no valid private key",
		"age-encryption.org/v1\n": "is encrypted",
		string(pem.EncodeToMemory(must(ssh.MarshalPrivateKeyWithPassphrase(sshKey, "", []byte("x"))))): "has a passphrase",
	} {
		_, err := readIdentities(t, text)
		check(text, want, err)
	}
}
