package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// ClusterInfo describes the cluster that a peer belongs to.
type ClusterInfo struct {
	ID     string // cluster ID
	Secret []byte // 32-byte pre-shared key of the cluster swarm
	// Retired holds the earlier values of Secret, oldest first.
	Retired [][]byte
	// Founder means that this peer created the cluster and may bootstrap Raft.
	Founder bool
	// Founded means that this peer has bootstrapped Raft. It never does so again: a second cluster with
	// the same ID and secret would attract the first one's peers.
	Founded bool
	// Removed means that the cluster has permanently removed this peer.
	Removed bool
	// ScaledDown means that this peer started to leave because its Kubernetes pod was scaled down. If
	// it is started again, it stays or rejoins.
	ScaledDown bool
	// Recovered is when 'cluster-service recover' made this peer the only member, or zero.
	Recovered time.Time
	// Settings means that service.json existed when this peer became a member. Its loss is then an
	// error, because the defaults would make a private peer public.
	Settings bool
	// Seeds are the members at join time, trusted and dialed until the pinset arrives.
	Seeds []api.Member
}

// Keys returns the retired secrets and then the current one.
func (c ClusterInfo) Keys() [][]byte { return append(slices.Clip(c.Retired), c.Secret) }

type clusterJSON struct {
	ID         string    `json:"cluster_id"`
	Secret     string    `json:"secret"`
	Retired    []string  `json:"retired_secrets,omitempty"`
	Founder    bool      `json:"founder,omitempty"`
	Founded    bool      `json:"founded,omitempty"`
	Removed    bool      `json:"removed,omitempty"`
	ScaledDown bool      `json:"scaled_down,omitempty"`
	Recovered  time.Time `json:"recovered,omitzero"`
	Settings   bool      `json:"settings,omitempty"`
	Seeds      []Seed    `json:"seeds,omitempty"`
	// Sum is a checksum of the other fields. The first release did not write it.
	Sum string `json:"sum,omitempty"`
}

func (c clusterJSON) sum() (string, error) {
	c.Sum = ""
	data, err := json.Marshal(c)
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:]), err
}

func (c clusterJSON) checkSum() error {
	want, err := c.sum()
	if err == nil && c.Sum != "" && c.Sum != want {
		err = errors.New("checksum mismatch")
	}
	return err
}

// NewClusterInfo generates the random ID and secret of a new cluster, with this peer as its founder.
func NewClusterInfo() ClusterInfo {
	var id [16]byte
	secret := make([]byte, 32)
	_, _ = rand.Read(id[:]) // never fails
	_, _ = rand.Read(secret)
	return ClusterInfo{ID: hex.EncodeToString(id[:]), Secret: secret, Founder: true}
}

// LoadClusterInfo reads cluster.json. The error is os.ErrNotExist if the peer has no cluster yet.
func LoadClusterInfo(dir string) (ClusterInfo, error) {
	path := filepath.Join(dir, clusterFile)
	var stored clusterJSON
	if err := ReadJSON(path, &stored); err != nil {
		return ClusterInfo{}, unusable(path, err)
	}
	if err := stored.checkSum(); err != nil {
		return ClusterInfo{}, unusable(path, err)
	}
	secret, err := hex.DecodeString(stored.Secret)
	if err != nil || len(secret) != 32 {
		return ClusterInfo{}, unusable(path, errors.New("secret must be 64 hexadecimal digits"))
	}
	info := ClusterInfo{ID: stored.ID, Secret: secret, Founder: stored.Founder, Founded: stored.Founded, Removed: stored.Removed,
		ScaledDown: stored.ScaledDown, Recovered: stored.Recovered, Settings: stored.Settings}
	for _, text := range stored.Retired {
		key, err := hex.DecodeString(text)
		if err != nil || len(key) != 32 {
			return ClusterInfo{}, unusable(path, errors.New("each of retired_secrets must be 64 hexadecimal digits"))
		}
		info.Retired = append(info.Retired, key)
	}
	for _, m := range stored.Seeds {
		member, err := m.Member()
		if err != nil {
			return ClusterInfo{}, unusable(path, err)
		}
		info.Seeds = append(info.Seeds, member)
	}
	return info, nil
}

// Save writes cluster.json. A new one is readable only by its owner.
func (c ClusterInfo) Save(dir string) error {
	stored := clusterJSON{ID: c.ID, Secret: hex.EncodeToString(c.Secret), Founder: c.Founder, Founded: c.Founded, Removed: c.Removed,
		ScaledDown: c.ScaledDown, Recovered: c.Recovered, Settings: c.Settings}
	for _, key := range c.Retired {
		stored.Retired = append(stored.Retired, hex.EncodeToString(key))
	}
	for _, m := range c.Seeds {
		stored.Seeds = append(stored.Seeds, NewSeed(m))
	}
	var err error
	if stored.Sum, err = stored.sum(); err != nil {
		return fmt.Errorf("encode %s: %w", clusterFile, err)
	}
	data, err := json.MarshalIndent(stored, "", "  ")
	if err == nil { // operators link it to where they keep secrets
		err = atomicfile.RewriteBytes(filepath.Join(dir, clusterFile), atomicfile.Secret, append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(dir, clusterFile), err)
	}
	return nil
}

// Seed is a member as stored in cluster.json or a join token.
type Seed struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
}

// NewSeed returns a member's ID, name and addresses as text, for storing in JSON.
func NewSeed(m api.Member) Seed {
	out := Seed{ID: m.ID.String(), Name: m.Name}
	for _, addr := range m.Addresses {
		out.Addresses = append(out.Addresses, addr.String())
	}
	return out
}

// Member parses the stored peer ID and addresses into an api.Member.
func (m Seed) Member() (api.Member, error) {
	id, err := api.DecodePeer(m.ID)
	if err != nil {
		return api.Member{}, err
	}
	out := api.Member{ID: id, Name: m.Name}
	for _, text := range m.Addresses {
		addrs, err := api.ParseOrigins([]string{text})
		if err != nil {
			return api.Member{}, err
		}
		out.Addresses = append(out.Addresses, addrs...)
	}
	return out, nil
}
