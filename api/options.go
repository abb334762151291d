package api

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Limits on the options stored with a pin.
const (
	MaxNameBytes     = 1024
	MaxMetadataKeys  = 1024     // the Pinning Service API allows 1,000
	MaxMetadataBytes = 16 << 10 // total of keys and values
	MaxOrigins       = 20
	MaxSpreadBy      = 4   // tag names in SpreadBy, one per level of failure domain
	MaxTags          = 16  // entries in Require, and separately in Avoid
	MaxTagBytes      = 256 // length of one TAG=VALUE pair
)

// PinOptions holds the user-specified options of a pin. Each field has an entry in Options.
type PinOptions struct {
	ReplicationFactorMin int                   `json:"replication_factor_min" codec:"replication_factor_min,omitempty"` // minimum number of replicas; 0 for the cluster default, -1 (in both factors) for every peer
	ReplicationFactorMax int                   `json:"replication_factor_max" codec:"replication_factor_max,omitempty"` // desired number of replicas
	Name                 string                `json:"name" codec:"name,omitempty"`
	Mode                 PinMode               `json:"mode" codec:"mode,omitempty"`
	ShardSize            uint64                `json:"shard_size" codec:"shard_size,omitempty"`
	UserAllocations      []peer.ID             `json:"user_allocations" codec:"user_allocations,omitempty"` // the holders that the caller named; they stay while they are well
	ExpireAt             time.Time             `json:"expire_at" codec:"expire_at,omitempty"`               // when the pin expires; the zero time means never
	Metadata             map[string]string     `json:"metadata" codec:"metadata,omitempty"`
	PinUpdate            Cid                   `json:"pin_update" codec:"pin_update,omitempty"` // existing pin whose options and allocations are copied at the time of the request
	Origins              []multiaddr.Multiaddr `json:"origins" codec:"origins,omitempty"`       // nodes known to have the content; each address ends in /p2p/<id>
	Priority             Priority              `json:"priority,omitempty"`
	Protect              bool                  `json:"protect,omitempty"`   // whether unpinning requires force
	Require              []string              `json:"require,omitempty"`   // TAG=VALUE pairs that holders must have
	Avoid                []string              `json:"avoid,omitempty"`     // TAG=VALUE pairs that holders must not have
	SpreadBy             []string              `json:"spread_by,omitempty"` // tags across whose values the replicas are spread
	MaxSize              Bytes                 `json:"max_size,omitempty"`  // size limit in bytes, above which the pin fails; 0 means no limit
	Shard                bool                  `json:"shard,omitempty"`     // divide the blocks among the peers; applies to one request, and the pin then has sharding
	Erasure              Erasure               `json:"erasure,omitempty"`   // like shard, but with parity instead of replicas, such as 4+2
	Prefer               []peer.ID             `json:"prefer,omitempty"`    // peers to prefer as the first holders; applies to one request
}

// NamedHoldersSince is the command version that stores UserAllocations. Before it, they work like Prefer.
const NamedHoldersSince uint32 = 19

// Priority determines the order in which peers fetch queued pins.
type Priority string

// Priorities. The empty value means normal.
const (
	PriorityLow    Priority = "low"
	PriorityNormal Priority = "normal"
	PriorityHigh   Priority = "high"
)

// Options describes every pin option, in the order used in bulk lines. Parsing, encoding,
// comparison and documentation of options are all driven by this table.
var Options = []*Option{
	newOption(Option{Key: "name", Update: Asked,
		Params: []Param{{Name: "name", Kind: Words, Means: "human-readable name, at most 1,024 bytes",
			Example: "backup",
			Flag:    "name", Short: []string{"n"}, Help: "a `NAME` for the pin",
			Read: func(o *PinOptions, in Given) error {
				o.Name = in.Text
				return nil
			}}},
		Check: func(o *PinOptions) error {
			if len(o.Name) > MaxNameBytes {
				return Errorf(CodeInvalid, "the name has %d bytes; the limit is %d", len(o.Name), MaxNameBytes)
			}
			return nil
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("name", o.Name) },
	}, func(o *PinOptions) *string { return &o.Name }, equalValues),

	newOption(Option{Key: "mode", Update: Kept,
		Params: []Param{
			{Name: "mode", Kind: Words,
				Means:   "`recursive` (default) pins the entire DAG, `direct` only the root block, `recursive-N` the root and N levels below it",
				Example: "direct",
				Flag:    "mode", Default: "recursive", Help: "pin `MODE`: recursive (the entire DAG) or direct (only the root block)",
				Read: func(o *PinOptions, in Given) (err error) {
					o.Mode, err = ParsePinMode(in.Text)
					return err
				}},
			{Name: "max-depth", Kind: Number,
				Means: "the mode as a number of levels pinned below the root, at most 64; 0 is `direct`, -1 is `recursive`",
				Flag:  "max-depth", Default: "-1, all",
				Help: "pin only the root and this many `LEVELS` below it, at most 64; level 1 is the blocks that the root links to",
				Read: readMaxDepth},
		},
		Check: func(o *PinOptions) error {
			_, err := ParsePinMode(string(o.Mode))
			return err
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("mode", string(o.Mode)) },
	}, func(o *PinOptions) *PinMode { return &o.Mode }, equalValues),

	newOption(Option{Key: "replication_factor_min", Update: Kept, InMeta: true, Open: factorsUnset,
		Params: []Param{{Name: "replication-min", Kind: Number,
			Means:   "minimum number of replicas; -1 for every peer; default: the peer's setting",
			Example: "2",
			Flag:    "replication-min", Short: []string{"rmin"}, Help: "minimum `NUMBER` of replicas; 0 uses the cluster default",
			Read: func(o *PinOptions, in Given) error { return readNumber(&o.ReplicationFactorMin, in) }}},
		Check: func(o *PinOptions) error { return ValidateFactors(o.ReplicationFactorMin, o.ReplicationFactorMax) },
		Write: func(o *PinOptions, q url.Values) { q.Set("replication-min", strconv.Itoa(o.ReplicationFactorMin)) },
	}, func(o *PinOptions) *int { return &o.ReplicationFactorMin }, equalValues),

	newOption(Option{Key: "replication_factor_max", Update: Kept, InMeta: true, Open: factorsUnset,
		Params: []Param{
			{Name: "replication-max", Kind: Number, Means: "desired number of replicas; -1 for every peer; default: the peer's setting",
				Example: "3",
				Flag:    "replication-max", Short: []string{"rmax"}, Help: "maximum `NUMBER` of replicas, which the cluster aims for; 0 uses the cluster default",
				Read: func(o *PinOptions, in Given) error { return readNumber(&o.ReplicationFactorMax, in) }},
			{Name: "replication", Kind: Number, Means: "sets both `replication-min` and `replication-max`",
				Flag: "replication", Short: []string{"r"}, Help: "number of replicas (sets both minimum and maximum); -1 means every peer",
				Read: func(o *PinOptions, in Given) error {
					err := readNumber(&o.ReplicationFactorMax, in)
					o.ReplicationFactorMin = o.ReplicationFactorMax
					return err
				}},
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("replication-max", strconv.Itoa(o.ReplicationFactorMax)) },
	}, func(o *PinOptions) *int { return &o.ReplicationFactorMax }, equalValues),

	newOption(Option{Key: "shard_size", Update: Kept,
		Params: []Param{{Name: "shard-size", Kind: Count, Means: "with `shard` or `erasure`, the bytes in each shard, also with a unit; default: `128MiB`",
			Example: "1048576",
			Flag:    "shard-size", Default: "128MiB", Help: "with --shard or --erasure, the `BYTES` in each shard",
			Read: func(o *PinOptions, in Given) (err error) {
				if o.ShardSize, err = strconv.ParseUint(in.Text, 10, 64); err != nil {
					o.ShardSize, err = syntax.Size(in.Text)
				}
				if err != nil {
					return Errorf(CodeInvalid, "%q is not a number of bytes", in.Text)
				}
				return nil
			}}},
		Write: func(o *PinOptions, q url.Values) { q.Set("shard-size", strconv.FormatUint(o.ShardSize, 10)) },
	}, func(o *PinOptions) *uint64 { return &o.ShardSize }, equalValues),

	newOption(Option{Key: "user_allocations", Update: Asked,
		Params: []Param{{Name: "user-allocations", Kind: PeerIDs, Means: "peers to hold the pin; spreading and rebalancing leave their copies alone",
			Example: "12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8",
			Flag:    "allocations", Short: []string{"allocs"}, Help: "comma-separated names or IDs of `PEERS` that hold the pin while they are well",
			Read: func(o *PinOptions, in Given) error { return readPeers(&o.UserAllocations, in) }}},
		Write: func(o *PinOptions, q url.Values) { q.Set("user-allocations", joinCommas(o.UserAllocations)) },
	}, func(o *PinOptions) *[]peer.ID { return &o.UserAllocations }, slices.Equal),

	newOption(Option{Key: "expire_at", Update: Asked,
		Params: []Param{
			{Name: "expire-in", Kind: Duration, Means: "unpin automatically after this duration, at least `1s`",
				Flag: "expire-in", Help: "unpin automatically after this `TIME`, such as 48h or 30d",
				Read: readExpireIn},
			{Name: "expire-at", Kind: Time, Means: "unpin automatically at this time; overrides `expire-in`; default: never",
				Example: "2100-01-02T03:04:05Z",
				Read:    readExpireAt}, // listed last, so it overrides expire-in
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("expire-at", o.ExpireAt.Format(time.RFC3339Nano)) },
	}, func(o *PinOptions) *time.Time { return &o.ExpireAt }, time.Time.Equal),

	newOption(Option{Key: "metadata", Update: Asked,
		Params: []Param{{Name: metaPrefix + "KEY", Kind: Words, Means: "sets the metadata entry KEY",
			Example: "value",
			Flag:    "metadata", Help: "`KEY=VALUE` metadata to store with the pin; may be repeated",
			Read: func(o *PinOptions, in Given) error {
				if o.Metadata == nil {
					o.Metadata = map[string]string{}
				}
				o.Metadata[in.Key] = in.Text
				return nil
			}}},
		Check: checkMetadata,
		Write: func(o *PinOptions, q url.Values) {
			for key, value := range o.Metadata {
				q.Set(metaPrefix+key, value)
			}
		},
	}, func(o *PinOptions) *map[string]string { return &o.Metadata }, maps.Equal),

	newOption(Option{Key: "pin_update", Update: OfRequest,
		Params: []Param{{Name: "pin-update", Kind: ContentID, Means: "existing pin whose options and allocations are copied",
			Example: "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy",
			Read: func(o *PinOptions, in Given) (err error) {
				o.PinUpdate, err = ParseCid(in.Text)
				return err
			}}},
		Write: func(o *PinOptions, q url.Values) { q.Set("pin-update", o.PinUpdate.String()) },
	}, func(o *PinOptions) *Cid { return &o.PinUpdate }, equalValues),

	newOption(Option{Key: "origins", Update: Asked,
		Params: []Param{{Name: "origins", Kind: Multiaddrs, Means: "nodes known to have the content; each address ends in `/p2p/ID`",
			Example: "/ip4/192.0.2.1/tcp/4001/p2p/12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8",
			Flag:    "origins", Short: []string{"origin"},
			Help: "connect to the IPFS node at `MULTIADDR`, which has the content; the address ends in /p2p/ID; may be repeated",
			Read: func(o *PinOptions, in Given) (err error) {
				o.Origins, err = ParseOrigins(strings.Split(in.Text, ","))
				return err
			}}},
		Check: func(o *PinOptions) error {
			if len(o.Origins) > MaxOrigins {
				return Errorf(CodeInvalid, "%d origins given; the limit is %d", len(o.Origins), MaxOrigins)
			}
			return nil
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("origins", joinCommas(o.Origins)) },
	}, func(o *PinOptions) *[]multiaddr.Multiaddr { return &o.Origins }, func(a, b []multiaddr.Multiaddr) bool {
		return slices.EqualFunc(a, b, multiaddr.Multiaddr.Equal)
	}),

	newOption(Option{Key: "priority", Update: Asked, Since: 2, InMeta: true,
		Params: []Param{{Name: "priority", Kind: Words,
			Means:   "`low`, `normal` (default) or `high`; peers fetch queued pins with higher priority first",
			Example: "high",
			Flag:    "priority", Help: "fetch `PRIORITY`: low, normal or high",
			Read: func(o *PinOptions, in Given) error {
				o.Priority = Priority(in.Text)
				return checkPriority(o)
			}}},
		Check: checkPriority,
		Write: func(o *PinOptions, q url.Values) { q.Set("priority", string(o.Priority)) },
		Given: func(o *PinOptions) bool { return o.Priority != "" }, // an explicit "normal" overrides an inherited priority
	}, func(o *PinOptions) *Priority { return &o.Priority }, func(a, b Priority) bool {
		return cmp.Or(a, PriorityNormal) == cmp.Or(b, PriorityNormal)
	}),

	newOption(Option{Key: "protect", Update: Asked, Since: 2,
		Params: []Param{{Name: "protect", Kind: Switch,
			Means:   "require `force` to unpin; `force` with `clear=protect` removes the protection",
			Example: "true",
			Flag:    "protect", Help: "require --force to unpin; does not prevent expiry",
			Read: func(o *PinOptions, in Given) (err error) {
				if o.Protect, err = strconv.ParseBool(in.Text); err != nil {
					return Errorf(CodeInvalid, "%q is not true or false", in.Text)
				}
				if !o.Protect { // false would be silently ignored, because re-pinning keeps the protection
					return errUnprotectNeedsForce()
				}
				return nil
			}}},
		Write: func(_ *PinOptions, q url.Values) { q.Set("protect", "true") },
	}, func(o *PinOptions) *bool { return &o.Protect }, equalValues),

	newOption(Option{Key: "require", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "require", Kind: Words,
			Means: "tags that holders must have, such as `region=eu,disk=ssd`; if a tag is listed with several values, any of them matches; " +
				"default: the peer's setting",
			Example: "region=eu,disk=ssd",
			Flag:    "require", Help: "`TAGS` that holders must have, such as region=eu,disk=ssd; no other peer gets a copy",
			Read: func(o *PinOptions, in Given) error {
				o.Require = syntax.TagSelectors(in.Text)
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateTags(o.Require) },
		Write: func(o *PinOptions, q url.Values) { q.Set("require", strings.Join(o.Require, ",")) },
	}, func(o *PinOptions) *[]string { return &o.Require }, slices.Equal),

	newOption(Option{Key: "avoid", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "avoid", Kind: Words, Means: "tags that holders must not have, such as `zone=attic`; default: the peer's setting",
			Example: "zone=attic",
			Flag:    "avoid", Help: "give no copy to peers with these `TAGS`, such as zone=attic",
			Read: func(o *PinOptions, in Given) error {
				o.Avoid = syntax.TagSelectors(in.Text)
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateTags(o.Avoid) },
		Write: func(o *PinOptions, q url.Values) { q.Set("avoid", strings.Join(o.Avoid, ",")) },
	}, func(o *PinOptions) *[]string { return &o.Avoid }, slices.Equal),

	newOption(Option{Key: "spread_by", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "spread-by", Kind: Words,
			Means:   "tag names to spread replicas across, largest failure domain first, such as `region,zone`; default: the peer's setting",
			Example: "region,zone",
			Flag:    "spread-by", Help: "`TAGS` to spread replicas across, largest failure domain first, such as region,zone",
			Read: func(o *PinOptions, in Given) error {
				if o.SpreadBy = syntax.List(in.Text); len(o.SpreadBy) == 0 {
					return Errorf(CodeInvalid, "%q contains no tag name", in.Text)
				}
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateSpreadBy(o.SpreadBy) },
		Write: func(o *PinOptions, q url.Values) { q.Set("spread-by", strings.Join(o.SpreadBy, ",")) },
	}, func(o *PinOptions) *[]string { return &o.SpreadBy }, slices.Equal),

	newOption(Option{Key: "max_size", Update: Asked, Since: maxSizeSince, InMeta: true,
		Params: []Param{{Name: "max-size", Kind: Words,
			Means:   "size limit, such as `10GiB`; a larger pin fails with reason `too_large`; default: no limit. Not available when adding files",
			Example: "10GiB",
			Flag:    "max-size", Help: "fail the pin if it is larger than `BYTES`, such as 10GiB",
			Read: readMaxSize}},
		Write: func(o *PinOptions, q url.Values) { q.Set("max-size", strconv.FormatUint(uint64(o.MaxSize), 10)) },
	}, func(o *PinOptions) *Bytes { return &o.MaxSize }, equalValues),

	newOption(Option{Key: "shard", Update: OfRequest, Since: ShardingSince,
		Params: []Param{{Name: "shard", Kind: Switch,
			Means:   "divide the blocks into shards, each with its own replicas, so that the content need not fit on one peer; `false` changes nothing",
			Example: "true",
			Flag:    "shard", Help: "divide the content among the peers, so that it need not fit on one",
			Read: func(o *PinOptions, in Given) (err error) {
				if o.Shard, err = strconv.ParseBool(in.Text); err != nil {
					return Errorf(CodeInvalid, "%q is not true or false", in.Text)
				}
				return nil
			}}},
		Check: checkShard,
		Write: func(_ *PinOptions, q url.Values) { q.Set("shard", "true") },
	}, func(o *PinOptions) *bool { return &o.Shard }, equalValues),

	newOption(Option{Key: "erasure", Update: OfRequest, Since: ErasureSince,
		Params: []Param{{Name: "erasure", Kind: Words,
			Means:   "`K+M`: store stripes of K data and M parity shards on different peers, which survive M failures; implies `shard`",
			Example: "4+2",
			Flag:    "erasure", Help: "store `K+M` data and parity shards instead of replicas; 4+2 survives two failures in 1.5 times the size",
			Read: func(o *PinOptions, in Given) (err error) {
				o.Erasure, err = ParseErasure(in.Text)
				return err
			}}},
		Check: checkErasure,
		Write: func(o *PinOptions, q url.Values) { q.Set("erasure", string(o.Erasure)) },
	}, func(o *PinOptions) *Erasure { return &o.Erasure }, equalValues),

	newOption(Option{Key: "prefer", Update: OfRequest,
		Params: []Param{{Name: "prefer", Kind: PeerIDs, Means: "peers that have the content, to prefer as the first holders; the copies may move later",
			Example: "12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8",
			Read:    func(o *PinOptions, in Given) error { return readPeers(&o.Prefer, in) }}},
		Write: func(o *PinOptions, q url.Values) { q.Set("prefer", joinCommas(o.Prefer)) },
	}, func(o *PinOptions) *[]peer.ID { return &o.Prefer }, slices.Equal),
}

func readPeers(ids *[]peer.ID, in Given) error {
	for text := range strings.SplitSeq(in.Text, ",") {
		id, err := DecodePeer(text)
		if err != nil {
			return err
		}
		*ids = append(*ids, id)
	}
	return nil
}

// ParseOrigins parses multiaddrs, each of which must end in /p2p/<id>.
func ParseOrigins(texts []string) ([]multiaddr.Multiaddr, error) {
	var out []multiaddr.Multiaddr
	for _, text := range texts {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return nil, Errorf(CodeInvalid, "origin %q is not a multiaddr: %w", text, err)
		}
		if _, err := peer.AddrInfoFromP2pAddr(addr); err != nil {
			return nil, Errorf(CodeInvalid, "origin %q does not end in /p2p/<peer ID>", text)
		}
		out = append(out, addr)
	}
	return out, nil
}

// ValidateFactors checks a pair of replication factors, where 0 means the cluster default.
func ValidateFactors(minimum, maximum int) error {
	switch {
	case minimum < Everywhere || maximum < Everywhere:
		return Errorf(CodeInvalid, "a replication factor must be -1 (every peer), 0 (the default) or a number of peers; got min %d and max %d",
			minimum, maximum)
	case minimum == 0 || maximum == 0:
		return nil
	case (minimum == Everywhere) != (maximum == Everywhere):
		return Errorf(CodeInvalid, "replication factors min %d and max %d: use -1 (every peer) for both or for neither", minimum, maximum)
	case minimum > maximum:
		return Errorf(CodeInvalid, "replication factor min %d is larger than max %d", minimum, maximum)
	}
	return nil
}

// plainOptions is PinOptions without its methods, to avoid recursion in UnmarshalJSON.
type plainOptions PinOptions

// UnmarshalJSON decodes the options, parsing origins as multiaddrs.
func (o *PinOptions) UnmarshalJSON(data []byte) error {
	aux := struct {
		*plainOptions
		Origins []string `json:"origins"`
	}{plainOptions: (*plainOptions)(o)}
	if err := json.Unmarshal(data, &aux); err != nil {
		return err
	}
	origins, err := ParseOrigins(aux.Origins)
	if err != nil {
		return err
	}
	o.Origins = origins
	return nil
}
