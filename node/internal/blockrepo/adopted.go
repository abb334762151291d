package blockrepo

// KeepReadableByKubo leaves every block of the database there, because Kubo does not read packs. New blocks go there
// too, except large ones in a repository that already has packs. Call it before s is used.
func (s *Store) KeepReadableByKubo() {
	if s.disks != nil {
		s.disks.store.forKubo = true
	}
}
