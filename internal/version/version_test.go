package version

import (
	"runtime/debug"
	"testing"
)

func TestCommitOf(t *testing.T) {
	vcs := func(revision, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: revision}, {Key: "vcs.modified", Value: modified}}}
	}
	tests := []struct {
		name  string
		stamp string
		info  *debug.BuildInfo
		want  string
	}{
		{"linker's stamp wins", "abc", vcs("0123456789abcdef", "false"), "abc"},
		{"recorded by the Go tool", "", vcs("0123456789abcdef", "false"), "0123456789ab"},
		{"with changes on top", "", vcs("0123456789abcdef", "true"), "0123456789ab-dirty"},
		{"go install of a commit", "", &debug.BuildInfo{Main: debug.Module{Version: "v0.0.0-20261226101500-69fcfb8a1b2c"}}, "69fcfb8a1b2c"},
		{"go install of a tag", "", &debug.BuildInfo{Main: debug.Module{Version: "v0.1.0"}}, "v0.1.0"},
		{"go run", "", &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, Unknown},
		{"embedded in another program", "", &debug.BuildInfo{Settings: vcs("fedcba9876543210", "false").Settings,
			Deps: []*debug.Module{{Path: module, Version: "v0.1.1-0.20261226101500-69fcfb8a1b2c"}}}, "69fcfb8a1b2c"},
		{"no repository", "", &debug.BuildInfo{}, Unknown},
		{"no build information", "", nil, Unknown},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := commitOf(tt.stamp, tt.info); got != tt.want {
				t.Errorf("commitOf = %q, want %q", got, tt.want)
			}
		})
	}
}
