package layout

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// FirstVersion is the command version of clusters and members that record none.
const FirstVersion uint32 = 1

// EnabledVersion returns the highest command version that the cluster has enabled.
func EnabledVersion(meta *statepb.Meta) uint32 { return max(FirstVersion, meta.CommandVersion) }

// LoadMeta reads the counters.
func LoadMeta(r pebble.Reader) (*statepb.Meta, error) {
	m := &statepb.Meta{}
	value, _, err := Get(r, KeyMeta)
	if err != nil {
		return nil, err
	}
	if err := proto.Unmarshal(value, m); err != nil {
		return nil, fmt.Errorf("decode meta: %w", err)
	}
	for len(m.Types) < len(TypeNames) {
		m.Types = append(m.Types, 0)
	}
	return m, nil
}
