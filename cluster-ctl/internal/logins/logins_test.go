package logins

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
)

const sample = `{"current": "a",` + "\r\n" + `"clusters": {"a": {"host": "h:1", "token": "s3cr3t"}}}`

func TestConcurrentUpdates(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast", "logins.json")
	var updates sync.WaitGroup
	for i := range 8 {
		updates.Go(func() {
			if err := Update(t.Context(), path, func(f *File) error { f.Clusters[fmt.Sprint(i)] = Login{Host: "h:1"}; return nil }); err != nil {
				t.Error(err)
			}
		})
	}
	updates.Wait()
	if file, err := Load(path); err != nil || len(file.Clusters) != 8 {
		t.Errorf("%+v, %v", file, err)
	}
	for name, want := range map[string]os.FileMode{path: 0o600, filepath.Dir(path): 0o700} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != want && runtime.GOOS != "windows" {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

func TestNoConfigurationDirectory(t *testing.T) {
	for _, path := range []string{"", filepath.Join(os.DevNull, "logins.json")} {
		if file, err := Load(path); err != nil || len(file.Clusters) != 0 {
			t.Errorf("%q: %+v, %v", path, file, err)
		}
	}
}

func TestEditedFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "logins.json")
	for text, want := range map[string]string{
		"\ufeff" + sample: "",
		"\xff\xfe" + strings.Join(strings.Split(sample, ""), "\x00") + "\x00": "",
		sample + sample: "line 2",
		strings.Replace(sample, `"s3cr3t"`, "s3cr3t", 1): "line 2",
		strings.Replace(sample, "h:1", "", 1):            "no host",
		strings.Replace(sample, "token", "tokn", 1):      "tokn",
		strings.Replace(sample, `"a"`, `"b"`, 1):         "not in the file",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		err := Update(t.Context(), path, func(*File) error { return nil })
		after, _ := os.ReadFile(path)
		if want == "" && (err != nil || !strings.Contains(string(after), `"token": "s3cr3t"`)) {
			t.Errorf("%q became %q: %v", text, after, err)
		}
		if got := fmt.Sprint(err); want != "" && (!strings.Contains(got, want) || strings.Contains(got, "s3cr3t") || string(after) != text) {
			t.Errorf("%q became %q: %v", text, after, err)
		}
	}
}

// A file that parses means the same after it is written again.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{sample, "", "null", `{"clusters":{"a":null}}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := parse(text)
		if err != nil {
			return
		}
		data, _ := json.Marshal(file)
		if again, err := parse(string(data)); err != nil || !reflect.DeepEqual(again, file) {
			t.Errorf("%+v became %+v: %v", file, again, err)
		}
	})
}
