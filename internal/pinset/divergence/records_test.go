package divergence

import (
	"compress/gzip"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

const testSecret = "hunter2"

func note(namespace, name, value, secret string) []byte {
	return state.RecordCommand{RecordChange: state.RecordChange{
		Key: state.RecordKey{Kind: "note", Namespace: namespace, Name: name}, Value: value, Secret: state.Secret(secret)}}.Encode()
}

func webhook(id string) []byte {
	return state.PutWebhookCommand{Limit: 10, At: time.Unix(1, 0), Webhook: api.StoredWebhook{Webhook: api.Webhook{ID: id, Namespace: api.DefaultNamespace,
		URL: "https://example.invalid/" + testSecret, Types: []api.EventType{api.EventPeerJoined}}, Key: testSecret}}.Encode()
}

func logOf(t *testing.T, commands ...[]byte) *recordtest.Log {
	t.Helper()
	log := recordtest.NewLog(t)
	for _, command := range commands {
		if err := log.Apply(command); err != nil {
			t.Fatal(err)
		}
	}
	return log
}

// replace saves own and replaces it with the cluster's pinset, with a power cut after each step. It
// returns the alert, and the text of each file by its prefix. No text may contain a secret.
func replace(t *testing.T, find func(*Rescue) error, own, cluster *recordtest.Log) (api.Condition, map[string]string) {
	t.Helper()
	var logged strings.Builder
	fs := vfs.NewCrashableMem()
	start := func(log *recordtest.Log) *Rescue {
		fs = fs.CrashClone(vfs.CrashCloneCfg{})
		rescue, err := OpenRescue(fs, "", log.Pinset, time.Now, slog.New(slog.NewTextHandler(&logged, nil)))
		if err != nil {
			t.Fatal(err)
		}
		return rescue
	}
	if err := find(start(own)); !start(own).Pending() {
		t.Fatal(err)
	}
	texts := map[string]string{"marker": readText(t, fs, markerFile)}
	if err := start(cluster).Finish(t.Context()); err != nil || strings.Contains(logged.String(), "level=WARN") {
		t.Fatal(err, logged.String())
	}
	alerts := start(cluster).Conditions()
	names, err := fs.List(savedDir)
	if err != nil || len(alerts) != 1 {
		t.Fatal(err, alerts)
	}
	texts["log"], texts["alert"] = logged.String(), alerts[0].Message
	for _, name := range names {
		texts[strings.SplitAfter(name, "-")[0]] = readText(t, fs, fs.PathJoin(savedDir, name))
	}
	for name, text := range texts {
		if strings.Contains(text, testSecret) {
			t.Errorf("%s has the secret: %s", name, text)
		}
	}
	return alerts[0], texts
}

func readText(t *testing.T, fs vfs.FS, path string) string {
	t.Helper()
	file, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var in io.Reader = file
	if strings.HasSuffix(path, ".gz") {
		if in, err = gzip.NewReader(file); err != nil {
			t.Fatal(err)
		}
	}
	text, err := io.ReadAll(in)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRescueKeepsTheRecords(t *testing.T) {
	own := logOf(t, note("", "common", "1", ""), note("", "changed", "own", ""), note("", "lost", "<\n>", ""),
		note("default", "common", "", ""), note("", "hidden", "2", testSecret))
	cluster := logOf(t, note("", "common", "1", ""), note("", "changed", "other", ""), note("", "hidden", "2", testSecret))
	alert, texts := replace(t, (*Rescue).BeforeRestore, own, cluster)
	for prefix, want := range map[string][]string{
		savedPrefix:   {"/changed=own", "/common=1", "/lost=<\n>", "default/common="},
		missingPrefix: {"/lost=<\n>", "default/common="},
	} {
		summary, err := backup.Read(strings.NewReader(texts[prefix]), backup.Rules{}, nil)
		var got []string
		for _, record := range summary.Tenants.Records {
			got = append(got, record.Namespace+"/"+record.Name+"="+record.Value)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %q, %v", prefix, got, err)
		}
	}
	if !strings.Contains(alert.Remedy, missingPrefix) || !strings.Contains(alert.Detail, "records") || strings.Contains(alert.Message, "secret") {
		t.Errorf("the alert is %q", alert.Message)
	}
}

func TestRescueNamesLostSecrets(t *testing.T) {
	own := logOf(t, note("", "common", "", testSecret), note("", "lost", "", testSecret), note("default", "bare", "", testSecret), webhook("w1"), webhook("w2"))
	cluster := logOf(t, note("", "common", "", testSecret), note("default", "bare", "", ""), webhook("w1"))
	for name, find := range map[string]func(*Rescue) error{"outvoted": (*Rescue).requestResync, "snapshot": (*Rescue).BeforeRestore} {
		alert, texts := replace(t, find, own, cluster)
		const want = "note \"lost\"\nnote \"bare\" of namespace default\nwebhook w2 \"\" of namespace default\n"
		if texts["omitted-"] != want || !strings.Contains(alert.Remedy, "omitted-") {
			t.Errorf("%s: the list is %q, and the alert %q", name, texts["omitted-"], alert.Message)
		}
	}
}
