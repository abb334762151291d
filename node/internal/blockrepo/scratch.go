package blockrepo

// ScratchFree returns the bytes that temporary files in the repository's directory may take, or 0 if that is
// unknown. StorageMax does not limit them.
func (s *Space) ScratchFree() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	disk, err := s.measureDisk(s.dir, "repository")
	if err != nil {
		return 0
	}
	return disk.available
}
