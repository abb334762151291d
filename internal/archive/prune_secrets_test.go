package archive

import (
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPruneKeepsTheLastIntactSecrets(t *testing.T) {
	t.Parallel()
	c, whole, _, _ := history(t)
	newest, err := open(t, whole).Backup(t.Context(), c, BackupOptions{Recipients: []string{"you"}})
	check(t, err)
	for _, damage := range []func(*memory){
		func(m *memory) { m.flip(newest.Files.Secrets, 3) },
		func(m *memory) { delete(m.files, newest.Files.Secrets) },
	} {
		m := whole.clone()
		damage(m)
		before, options := m.names(""), PruneOptions{Keep: api.BackupRetention{Last: 1}}
		_, err := open(t, m).Prune(t.Context(), options)
		if wantError(t, err, "snapshot "+newest.ID+" is damaged"); !slices.Equal(before, m.names("")) {
			t.Error("files were removed")
		}
		options.Forget = []string{newest.ID}
		_, err = open(t, m).Prune(t.Context(), options)
		check(t, err)
		wantSound(t, open(t, m))
	}
}
