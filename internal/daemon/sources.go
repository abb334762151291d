package daemon

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/admin"
)

// RecordSources records where the settings in use came from. A loaded value that is not in use,
// because it needs a restart or was rejected, keeps its previous source.
func (d *Daemon) RecordSources(loaded config.Effective) {
	r := d.settings
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sources == nil {
		r.sources = map[string]string{}
	}
	unused := config.Changes(r.current, loaded.Config)
	for _, line := range loaded.Lines() {
		if !slices.Contains(unused, line.Key) {
			r.sources[line.Key] = line.Source
		}
	}
}

// Describe returns the settings in use, for the admin socket.
func (o owned) Settings() admin.Settings {
	r := o.settings
	r.mu.Lock()
	defer r.mu.Unlock()
	lines, changed := config.Effective{Config: r.current}.Lines(), config.Changes(config.New(), r.current)
	for i, line := range lines {
		if source, known := r.sources[line.Key]; known {
			lines[i].Source = source
		} else if slices.Contains(changed, line.Key) {
			lines[i].Source = "program" // set by the program that embeds the peer
		}
	}
	return admin.Settings{Lines: lines, Warnings: r.current.Warnings()}
}
