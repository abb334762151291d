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

// Limits on what a stranger may store with a pin.
const (
	MaxNameBytes     = 1024
	MaxMetadataKeys  = 1024     // the Pinning Service API has at most 1,000
	MaxMetadataBytes = 16 << 10 // keys and values together
	MaxOrigins       = 20
	MaxSpreadBy      = 4   // tags, each within the one before it
	MaxTags          = 16  // to require or to avoid
	MaxTagBytes      = 256 // with its value
)

// PinOptions are a user's wishes for a pin. Each field has a row in Options.
type PinOptions struct {
	ReplicationFactorMin int                   `json:"replication_factor_min" codec:"replication_factor_min,omitempty"` // replicas that it must have; 0: the cluster's default, -1 (both): every peer
	ReplicationFactorMax int                   `json:"replication_factor_max" codec:"replication_factor_max,omitempty"` // replicas that it should have
	Name                 string                `json:"name" codec:"name,omitempty"`
	Mode                 PinMode               `json:"mode" codec:"mode,omitempty"`
	ShardSize            uint64                `json:"shard_size" codec:"shard_size,omitempty"`
	UserAllocations      []peer.ID             `json:"user_allocations" codec:"user_allocations,omitempty"` // peers to prefer; a wish of one request, never stored
	ExpireAt             time.Time             `json:"expire_at" codec:"expire_at,omitempty"`               // zero: never
	Metadata             map[string]string     `json:"metadata" codec:"metadata,omitempty"`
	PinUpdate            Cid                   `json:"pin_update" codec:"pin_update,omitempty"` // take options and replicas from this pin, at the moment of the request
	Origins              []multiaddr.Multiaddr `json:"origins" codec:"origins,omitempty"`       // who surely has the blocks; each ends in /p2p/<id>
	Priority             Priority              `json:"priority,omitempty"`
	Protect              bool                  `json:"protect,omitempty"`   // unpinning it has to be forced
	Require              []string              `json:"require,omitempty"`   // TAG=VALUE that the holders must have
	Avoid                []string              `json:"avoid,omitempty"`     // TAG=VALUE that no holder shall have
	SpreadBy             []string              `json:"spread_by,omitempty"` // tags over whose values the replicas are spread
	MaxSize              Bytes                 `json:"max_size,omitempty"`  // a pin that has more is not held; 0: any size
}

// Priority says what the peers fetch first.
type Priority string

// The priorities; "" is normal.
const (
	PriorityLow    Priority = "low"
	PriorityNormal Priority = "normal"
	PriorityHigh   Priority = "high"
)

// Options are all wishes that a pin can have, in the order in which lines of bulk
// writes have them. Whatever reads, writes, compares or explains wishes goes by
// this table.
var Options = []*Option{
	field(Option{Key: "name", Update: Asked,
		Params: []Param{{Name: "name", Kind: Words, Means: "a name for people, of at most 1,024 bytes",
			Example: "backup",
			Flag:    "name", Short: []string{"n"}, Help: "a `NAME` for the pin",
			Read: func(o *PinOptions, in Given) error {
				o.Name = in.Text
				return nil
			}}},
		Check: func(o *PinOptions) error {
			if len(o.Name) > MaxNameBytes {
				return Errorf(CodeInvalid, "the name has %d bytes; at most %d are kept", len(o.Name), MaxNameBytes)
			}
			return nil
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("name", o.Name) },
	}, func(o *PinOptions) *string { return &o.Name }, same),

	field(Option{Key: "mode", Update: Kept,
		Params: []Param{
			{Name: "mode", Kind: Words, Means: "`recursive` keeps the whole DAG, `direct` the one block, `recursive-N` also N levels below it; default: `recursive`",
				Example: "direct",
				Flag:    "mode", Default: "recursive", Help: "`MODE`: recursive keeps the whole DAG, direct the one block of the CID",
				Read: func(o *PinOptions, in Given) (err error) {
					o.Mode, err = ParsePinMode(in.Text)
					return err
				}},
			{Name: "max-depth", Kind: Number, Means: "the mode as a number: how many levels of blocks below the root are kept, at most 64; 0 is `direct`, -1 `recursive`",
				Flag: "max-depth", Default: "-1, all", Help: "keep the root and so many `LEVELS` of blocks below it, at most 64: 1 is what the root links to",
				Read: readMaxDepth},
		},
		Check: func(o *PinOptions) error {
			_, err := ParsePinMode(string(o.Mode))
			return err
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("mode", string(o.Mode)) },
	}, func(o *PinOptions) *PinMode { return &o.Mode }, same),

	field(Option{Key: "replication_factor_min", Update: Kept, InMeta: true, Open: noFactor,
		Params: []Param{{Name: "replication-min", Kind: Number, Means: "replicas that it must have; -1: every peer; default: the peer's setting",
			Example: "2",
			Flag:    "replication-min", Short: []string{"rmin"}, Help: "the minimum `NUMBER` of replicas; 0: the cluster's default",
			Read: func(o *PinOptions, in Given) error {
				return readNumber(&o.ReplicationFactorMin, in)
			}}},
		Check: func(o *PinOptions) error { return ValidateFactors(o.ReplicationFactorMin, o.ReplicationFactorMax) },
		Write: func(o *PinOptions, q url.Values) { q.Set("replication-min", strconv.Itoa(o.ReplicationFactorMin)) },
	}, func(o *PinOptions) *int { return &o.ReplicationFactorMin }, same),

	field(Option{Key: "replication_factor_max", Update: Kept, InMeta: true, Open: noFactor,
		Params: []Param{
			{Name: "replication-max", Kind: Number, Means: "replicas that it should have",
				Example: "3",
				Flag:    "replication-max", Short: []string{"rmax"}, Help: "the maximum `NUMBER` of replicas; 0: the cluster's default",
				Read: func(o *PinOptions, in Given) error {
					return readNumber(&o.ReplicationFactorMax, in)
				}},
			{Name: "replication", Kind: Number, Means: "both of them",
				Flag: "replication", Short: []string{"r"}, Help: "the number of replicas, both minimum and maximum; -1: every peer",
				Read: func(o *PinOptions, in Given) error {
					err := readNumber(&o.ReplicationFactorMax, in)
					o.ReplicationFactorMin = o.ReplicationFactorMax
					return err
				}},
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("replication-max", strconv.Itoa(o.ReplicationFactorMax)) },
	}, func(o *PinOptions) *int { return &o.ReplicationFactorMax }, same),

	field(Option{Key: "shard_size", Update: Kept,
		Params: []Param{{Name: "shard-size", Kind: Count, Means: "kept for clients of IPFS Cluster, without effect",
			Example: "1048576",
			Read: func(o *PinOptions, in Given) (err error) {
				if o.ShardSize, err = strconv.ParseUint(in.Text, 10, 64); err != nil {
					return Errorf(CodeInvalid, "%q is not a number of bytes", in.Text)
				}
				return nil
			}}},
		Write: func(o *PinOptions, q url.Values) { q.Set("shard-size", strconv.FormatUint(o.ShardSize, 10)) },
	}, func(o *PinOptions) *uint64 { return &o.ShardSize }, same),

	field(Option{Key: "user_allocations", Update: OfRequest,
		Params: []Param{{Name: "user-allocations", Kind: PeerIDs, Means: "peers to prefer",
			Example: "12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8",
			Flag:    "allocations", Short: []string{"allocs"}, Help: "`PEERS` to prefer as holders, IDs joined by commas",
			Read: func(o *PinOptions, in Given) error {
				for text := range strings.SplitSeq(in.Text, ",") {
					id, err := DecodePeer(text)
					if err != nil {
						return err
					}
					o.UserAllocations = append(o.UserAllocations, id)
				}
				return nil
			}}},
		Write: func(o *PinOptions, q url.Values) { q.Set("user-allocations", commas(o.UserAllocations)) },
	}, func(o *PinOptions) *[]peer.ID { return &o.UserAllocations }, slices.Equal),

	field(Option{Key: "expire_at", Update: Asked,
		Params: []Param{
			{Name: "expire-in", Kind: Duration, Means: "the same, from now on; at least `1s`",
				Flag: "expire-in", Help: "drop the pin after this `TIME`, such as 48h or 30d",
				Read: readExpireIn},
			{Name: "expire-at", Kind: Time, Means: "when it is dropped by itself; default: never",
				Example: "2100-01-02T03:04:05Z",
				Read:    readExpireAt}, // wins
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("expire-at", o.ExpireAt.Format(time.RFC3339Nano)) },
	}, func(o *PinOptions) *time.Time { return &o.ExpireAt }, time.Time.Equal),

	field(Option{Key: "metadata", Update: Asked,
		Params: []Param{{Name: metaPrefix + "KEY", Kind: Words, Means: "metadata: the value of KEY",
			Example: "value",
			Flag:    "metadata", Help: "`KEY=VALUE` to keep with the pin; may be repeated",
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

	field(Option{Key: "pin_update", Update: OfRequest,
		Params: []Param{{Name: "pin-update", Kind: ContentID, Means: "a pin to take options and replicas from",
			Example: "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy",
			Read: func(o *PinOptions, in Given) (err error) {
				o.PinUpdate, err = ParseCid(in.Text)
				return err
			}}},
		Write: func(o *PinOptions, q url.Values) { q.Set("pin-update", o.PinUpdate.String()) },
	}, func(o *PinOptions) *Cid { return &o.PinUpdate }, same),

	field(Option{Key: "origins", Update: Asked,
		Params: []Param{{Name: "origins", Kind: Multiaddrs, Means: "who surely has the blocks; each ends in `/p2p/ID`",
			Example: "/ip4/192.0.2.1/tcp/4001/p2p/12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8",
			Read: func(o *PinOptions, in Given) (err error) {
				o.Origins, err = ParseOrigins(strings.Split(in.Text, ","))
				return err
			}}},
		Check: func(o *PinOptions) error {
			if len(o.Origins) > MaxOrigins {
				return Errorf(CodeInvalid, "%d origins; at most %d are used", len(o.Origins), MaxOrigins)
			}
			return nil
		},
		Write: func(o *PinOptions, q url.Values) { q.Set("origins", commas(o.Origins)) },
	}, func(o *PinOptions) *[]multiaddr.Multiaddr { return &o.Origins }, func(a, b []multiaddr.Multiaddr) bool {
		return slices.EqualFunc(a, b, multiaddr.Multiaddr.Equal)
	}),

	field(Option{Key: "priority", Update: Asked, Since: 2, InMeta: true,
		Params: []Param{{Name: "priority", Kind: Words, Means: "`low`, `normal` or `high`: what waits on a peer is fetched in this order; default: `normal`",
			Example: "high",
			Flag:    "priority", Help: "`PRIORITY`: low, normal or high; of what waits, the peers fetch the higher first",
			Read: func(o *PinOptions, in Given) error {
				o.Priority = Priority(in.Text)
				return checkPriority(o)
			}}},
		Check: checkPriority,
		Write: func(o *PinOptions, q url.Values) { q.Set("priority", string(o.Priority)) },
		Given: func(o *PinOptions) bool { return o.Priority != "" }, // who says normal may mean: not as the other pin
	}, func(o *PinOptions) *Priority { return &o.Priority }, func(a, b Priority) bool {
		return cmp.Or(a, PriorityNormal) == cmp.Or(b, PriorityNormal)
	}),

	field(Option{Key: "protect", Update: Asked, Since: 2,
		Params: []Param{{Name: "protect", Kind: Switch, Means: "refuse to unpin it unless that is forced; pinning it again keeps that, unless that is forced, too",
			Example: "true",
			Flag:    "protect", Help: "refuse to unpin it without --force",
			Read: func(o *PinOptions, in Given) (err error) {
				if o.Protect, err = strconv.ParseBool(in.Text); err != nil {
					return Errorf(CodeInvalid, "%q is not true or false", in.Text)
				}
				if !o.Protect { // it would be passed over: a pin that is pinned again stays protected
					return errStaysProtected()
				}
				return nil
			}}},
		Write: func(_ *PinOptions, q url.Values) { q.Set("protect", "true") },
	}, func(o *PinOptions) *bool { return &o.Protect }, same),

	field(Option{Key: "require", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "require", Kind: Words, Means: "tags that its holders must have, such as `region=eu,disk=ssd`; of several values for one tag each will do; default: the peer's setting",
			Example: "region=eu,disk=ssd",
			Flag:    "require", Help: "`TAGS` that the holders must have, such as region=eu,disk=ssd",
			Read: func(o *PinOptions, in Given) error {
				o.Require = syntax.TagSelectors(in.Text)
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateTags(o.Require) },
		Write: func(o *PinOptions, q url.Values) { q.Set("require", strings.Join(o.Require, ",")) },
	}, func(o *PinOptions) *[]string { return &o.Require }, slices.Equal),

	field(Option{Key: "avoid", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "avoid", Kind: Words, Means: "tags that none of its holders shall have, such as `zone=attic`; default: the peer's setting",
			Example: "zone=attic",
			Flag:    "avoid", Help: "`TAGS` that no holder shall have, such as zone=attic",
			Read: func(o *PinOptions, in Given) error {
				o.Avoid = syntax.TagSelectors(in.Text)
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateTags(o.Avoid) },
		Write: func(o *PinOptions, q url.Values) { q.Set("avoid", strings.Join(o.Avoid, ",")) },
	}, func(o *PinOptions) *[]string { return &o.Avoid }, slices.Equal),

	field(Option{Key: "spread_by", Update: Asked, Since: 3, InMeta: true,
		Params: []Param{{Name: "spread-by", Kind: Words, Means: "names of tags over whose values its replicas are spread, the largest domain first, such as `region,zone`; default: the peer's setting",
			Example: "region,zone",
			Flag:    "spread-by", Help: "names of `TAGS` over whose values the replicas are spread, the largest domain first, such as region,zone",
			Read: func(o *PinOptions, in Given) error {
				if o.SpreadBy = syntax.List(in.Text); len(o.SpreadBy) == 0 {
					return Errorf(CodeInvalid, "%q names no tag", in.Text)
				}
				return nil
			}}},
		Check: func(o *PinOptions) error { return ValidateSpreadBy(o.SpreadBy) },
		Write: func(o *PinOptions, q url.Values) { q.Set("spread-by", strings.Join(o.SpreadBy, ",")) },
	}, func(o *PinOptions) *[]string { return &o.SpreadBy }, slices.Equal),

	field(Option{Key: "max_size", Update: Asked, Since: maxSizeSince, InMeta: true,
		Params: []Param{{Name: "max-size", Kind: Words, Means: "how many bytes the pin may have, such as `10GiB`: a larger one is not held, and has the reason `too_large`; default: any number. An add has none",
			Example: "10GiB",
			Flag:    "max-size", Help: "do not hold the pin if it has more than so many `BYTES`, such as 10GiB",
			Read: readMaxSize}},
		Write: func(o *PinOptions, q url.Values) { q.Set("max-size", strconv.FormatUint(uint64(o.MaxSize), 10)) },
	}, func(o *PinOptions) *Bytes { return &o.MaxSize }, same),
}

// ParseOrigins reads multiaddrs that must each end in /p2p/<id>.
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

// ValidateFactors checks a pair of replication factors; 0 stands for the
// cluster's default.
func ValidateFactors(minimum, maximum int) error {
	switch {
	case minimum < Everywhere || maximum < Everywhere:
		return Errorf(CodeInvalid, "replication factors are -1 (every peer), 0 (the default) or a number of peers; got min %d and max %d", minimum, maximum)
	case minimum == 0 || maximum == 0:
		return nil
	case (minimum == Everywhere) != (maximum == Everywhere):
		return Errorf(CodeInvalid, "replication factors min %d and max %d: -1 (every peer) goes for both or for none", minimum, maximum)
	case minimum > maximum:
		return Errorf(CodeInvalid, "replication factor min %d is larger than max %d", minimum, maximum)
	}
	return nil
}

// plainOptions are the fields of PinOptions without its methods.
type plainOptions PinOptions

// UnmarshalJSON reads options; origins are multiaddrs in text.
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
