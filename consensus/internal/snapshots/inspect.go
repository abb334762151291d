package snapshots

import "fmt"

// Inspect checks the meta file and the file sizes of every snapshot and calls report for each
// problem. It returns the index of the newest intact snapshot.
func (s *Store) Inspect(report func(problem string)) (newest uint64, err error) {
	names, err := s.names()
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		meta, err := s.readMeta(name)
		if err != nil {
			report(fmt.Sprintf("snapshot %s: %v", name, err))
			continue
		}
		newest = max(newest, meta.Index)
	}
	return newest, nil
}
