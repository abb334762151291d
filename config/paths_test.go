package config

import (
	"strings"
	"testing"
)

func TestDirectoryThatIsNoPathIsRefused(t *testing.T) {
	for _, key := range []string{"backup.folder", "ipfs.repo"} {
		for dir, want := range map[string]string{
			"s3://key:hunter2@bucket/x": "URL", "nas:/backup": "remote path", "~/backup": "not expanded", "$HOME/backup": "not expanded",
			"backup": "", "./~a:b": "", "/a:b": "",
		} {
			c := New()
			if key == "ipfs.repo" {
				c.IPFSRepo = dir
			} else {
				c.BackupFolder = dir
			}
			var got string
			for _, err := range c.Validate() {
				got += err.Error()
			}
			if (got == "") != (want == "") || !strings.Contains(got, want) || got != "" && !strings.HasPrefix(got, key) || strings.Contains(got, "hunter2") {
				t.Errorf("%s=%s: got %q, want %q", key, dir, got, want)
			}
		}
	}
}
