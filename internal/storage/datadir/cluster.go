package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ClusterInfo says which cluster a peer belongs to.
type ClusterInfo struct {
	ID     string // of the cluster
	Secret []byte // 32 bytes: the pre-shared key of the cluster swarm
	// Founder says that this peer began the cluster and may bootstrap it.
	Founder bool
	// Founded says that the founder has done so. It never does so again: a
	// second cluster of the same name and secret would take in the first
	// one's peers.
	Founded bool
	// Removed says that the cluster has removed this peer, for good.
	Removed bool
	// ScaledDown says that this peer was to leave the cluster because its pod was to go.
	// If it is started again it is wanted again: it stays, or joins anew.
	ScaledDown bool
	// Recovered is when this peer was made the only member (Recovery.Recover);
	// zero: never. It is what former members are told.
	Recovered time.Time
	// Settings says that there was a service.json when this peer became a member:
	// without it a private peer would be a public one.
	Settings bool
	// Seeds are the members at the time of joining: whom to trust and dial
	// until the pinset, which holds the members, has arrived.
	Seeds []api.Member
}

type clusterJSON struct {
	ID         string    `json:"cluster_id"`
	Secret     string    `json:"secret"`
	Founder    bool      `json:"founder,omitempty"`
	Founded    bool      `json:"founded,omitempty"`
	Removed    bool      `json:"removed,omitempty"`
	ScaledDown bool      `json:"scaled_down,omitempty"`
	Recovered  time.Time `json:"recovered,omitzero"`
	Settings   bool      `json:"settings,omitempty"`
	Seeds      []Seed    `json:"seeds,omitempty"`
	// Sum is of all the rest: another secret or cluster than was written is as good
	// as none. Folders of the first versions have no sum.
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
		err = errors.New("it is not as it was written: its sum is another one")
	}
	return err
}

// NewClusterInfo begins a cluster.
func NewClusterInfo() ClusterInfo {
	var id [16]byte
	secret := make([]byte, 32)
	_, _ = rand.Read(id[:]) // never fails (crypto/rand)
	_, _ = rand.Read(secret)
	return ClusterInfo{ID: hex.EncodeToString(id[:]), Secret: secret, Founder: true}
}

// LoadClusterInfo reads a peer's cluster; os.ErrNotExist if it has none yet.
func LoadClusterInfo(dir string) (ClusterInfo, error) {
	path := filepath.Join(dir, clusterFile)
	var stored clusterJSON
	if err := ReadJSON(path, &stored); err != nil {
		return ClusterInfo{}, damaged(path, err)
	}
	if err := stored.checkSum(); err != nil {
		return ClusterInfo{}, damaged(path, err)
	}
	secret, err := hex.DecodeString(stored.Secret)
	if err != nil || len(secret) != 32 {
		return ClusterInfo{}, damaged(path, errors.New("secret must be 64 hexadecimal digits"))
	}
	info := ClusterInfo{ID: stored.ID, Secret: secret, Founder: stored.Founder, Founded: stored.Founded, Removed: stored.Removed,
		ScaledDown: stored.ScaledDown, Recovered: stored.Recovered, Settings: stored.Settings}
	for _, m := range stored.Seeds {
		member, err := m.Member()
		if err != nil {
			return ClusterInfo{}, damaged(path, err)
		}
		info.Seeds = append(info.Seeds, member)
	}
	return info, nil
}

// Save writes the cluster's secret and seeds, readable by their owner only.
func (c ClusterInfo) Save(dir string) error {
	stored := clusterJSON{ID: c.ID, Secret: hex.EncodeToString(c.Secret), Founder: c.Founder, Founded: c.Founded, Removed: c.Removed,
		ScaledDown: c.ScaledDown, Recovered: c.Recovered, Settings: c.Settings}
	for _, m := range c.Seeds {
		stored.Seeds = append(stored.Seeds, NewSeed(m))
	}
	var err error
	if stored.Sum, err = stored.sum(); err != nil {
		return fmt.Errorf("encode %s: %w", clusterFile, err)
	}
	return WriteJSON(filepath.Join(dir, clusterFile), stored)
}
