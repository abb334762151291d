package datadir

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/userfile"
)

func TestSaveKeepsTheOperatorsFile(t *testing.T) {
	info := ClusterInfo{ID: "rotated", Secret: bytes.Repeat([]byte{1}, 32)}
	userfile.Check(t, clusterFile, "{}", info.ID, func(path string) error { return info.Save(filepath.Dir(path)) })
}
