package main

import (
	"os"
	"path/filepath"
	"syscall"
)

// serviceDir is the data directory of the systemd unit in deploy/systemd.
const serviceDir = "/var/lib/holdfast"

// defaultDir is the data directory when neither --dir nor CLUSTER_DIR names one: ~/.holdfast.
// For the user who owns serviceDir it is that directory, unless ~/.holdfast exists, so that
// 'sudo -u holdfast cluster-service …' finds the service's peer.
func defaultDir() string {
	home, _ := os.UserHomeDir() // on error, use the working directory
	personal := filepath.Join(home, ".holdfast")
	if _, err := os.Stat(personal); err != nil && os.Geteuid() != 0 && ownedByCaller(serviceDir) {
		return serviceDir
	}
	return personal
}

func ownedByCaller(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}
