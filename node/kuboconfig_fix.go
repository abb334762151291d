package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	kubo "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/repo/fsrepo"
)

// Files in the repository directory.
const (
	specFile            = "datastore_spec" // the spec that the datastore was created with
	correctedConfigFile = "config.mended"  // copy of the config with a corrected spec; contains the private key
)

// correctedConfig writes a corrected copy of the repository's config and returns its path. That is
// needed if a profile or an edit made Datastore.Spec differ from the datastore on disk, or if
// flatfs does not sync. It returns "" if no correction is needed or possible. The original is never
// rewritten.
func (c Config) correctedConfig() (string, error) {
	path := filepath.Join(c.Dir, correctedConfigFile)
	k, err := serialize.Load(filepath.Join(c.Dir, kubo.DefaultConfigFile))
	if err != nil {
		return "", nil // opening the repository reports the error
	}
	onDisk, err := os.ReadFile(filepath.Join(c.Dir, specFile))
	if err != nil {
		return "", nil
	}
	var diskSpec map[string]any
	if err := json.Unmarshal(onDisk, &diskSpec); err == nil {
		if err := checkDatastore(c.Dir, diskSpec); err != nil {
			return "", err
		}
	}
	spec := k.Datastore.Spec
	if sameSpec(spec, onDisk) && k.Datastore.Type == "" && k.Datastore.Path == "" {
		if !enableFlatfsSync(spec) {
			return "", nil
		}
	} else {
		spec = diskSpec
		if completeSpec(spec); !sameSpec(spec, onDisk) {
			return "", nil
		}
	}
	k.Datastore.Spec, k.Datastore.Type, k.Datastore.Path = spec, "", ""
	if err := serialize.WriteConfigFile(path, k); err != nil {
		return "", fmt.Errorf("write config with corrected datastore spec: %w", err)
	}
	return path, nil
}

func sameSpec(spec map[string]any, onDisk []byte) bool {
	if spec == nil {
		return false
	}
	d, err := fsrepo.AnyDatastoreConfig(spec)
	return err == nil && bytes.Equal(d.DiskSpec().Bytes(), bytes.TrimSpace(onDisk))
}

// enableFlatfsSync turns on sync for every flatfs in spec and reports whether that changed it.
// Kubo's default is off, which can lose pinned blocks in a power failure.
func enableFlatfsSync(spec map[string]any) (changed bool) {
	if spec["type"] == "flatfs" && spec["sync"] != true {
		spec["sync"], changed = true, true
	}
	if child, ok := spec["child"].(map[string]any); ok {
		changed = enableFlatfsSync(child) || changed
	}
	mounts, _ := spec["mounts"].([]any)
	for _, mount := range mounts {
		if inner, ok := mount.(map[string]any); ok {
			changed = enableFlatfsSync(inner) || changed
		}
	}
	return changed
}

// completeSpec adds to a spec read from the file datastore_spec the required options that the file omits.
func completeSpec(spec map[string]any) {
	switch spec["type"] {
	case "flatfs":
		spec["sync"] = true
	case "levelds":
		spec["compression"] = "none"
	case "mount":
		mounts, _ := spec["mounts"].([]any)
		for _, mount := range mounts {
			if inner, ok := mount.(map[string]any); ok {
				completeSpec(inner)
			}
		}
	}
}

// sanitize resets settings, made by hand or by a profile, that would keep the node from starting or
// would expose it.
func sanitize(k *kubo.Config) {
	k.Experimental.Libp2pStreamMounting, k.Experimental.P2pHttpProxy = false, false
	k.Swarm.Transports = kubo.Transports{} // Kubo's default transports support all addresses in Addresses.Swarm
	usable := k.Swarm.AddrFilters[:0:0]
	for _, filter := range k.Swarm.AddrFilters {
		if parts := strings.Split(filter, "/"); len(parts) == 5 && parts[3] == "ipcidr" {
			if _, _, err := net.ParseCIDR(parts[2] + "/" + parts[4]); err == nil {
				usable = append(usable, filter)
			}
		}
	}
	k.Swarm.AddrFilters = usable
	if d, err := time.ParseDuration(k.Ipns.RepublishPeriod); err != nil || d < time.Minute || d > 24*time.Hour {
		k.Ipns.RepublishPeriod = ""
	}
	if _, err := time.ParseDuration(k.Ipns.RecordLifetime); err != nil {
		k.Ipns.RecordLifetime = ""
	}
}
