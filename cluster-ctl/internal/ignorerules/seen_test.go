package ignorerules

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRulesMatchAfterTheDirectoryHasMoved(t *testing.T) {
	here, there := t.TempDir(), t.TempDir()
	for _, name := range []string{"key.pem", "page"} {
		if err := os.WriteFile(filepath.Join(there, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for source, want := range map[*Source]bool{
		{Text: "w/*.pem"}:     true,
		{Text: "./w/key.pem"}: true,
		{Text: filepath.ToSlash(filepath.Join(here, "w", "key.pem"))}: true,
		{Text: "/w/key.pem", File: gitFile}:                           true,
		{Text: "w/*\n!w/page", File: gitFile}:                         true,
		{Text: "other/key.pem"}:                                       false,
		{Text: "/w/*", File: gitFile}:                                 false, // the build output is added all the same
	} {
		t.Chdir(here)
		source.Seen = source.PathsTo("w")
		t.Chdir(there)
		if source.File != "" {
			source.File = filepath.Join("..", gitFile)
		}
		rules, err := Place([]Source{*source})
		if err != nil || rules.Ignores(".", "key.pem", false) != want || rules.Ignores(".", "page", false) {
			t.Errorf("%+v: want key.pem ignored: %t; %v", source, want, err)
		}
	}
}
