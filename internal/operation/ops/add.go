package ops

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	zeroOrOne = param.Integer.Where("0 or 1", func(n int) bool { return n == 0 || n == 1 })
	addFormat = param.Text.Where("unixfs or car", func(s string) bool { return s == "unixfs" || s == "car" || s == api.CidProfileV1 })

	cidVersion = param.Query("cid-version", zeroOrOne.Always(), func(r *api.AddParams) *int { return &r.CidVersion },
		"`0` or `1`; default: 0, or 1 if the hash is not `sha2-256`")
	rawLeaves = param.Query("raw-leaves", param.Bool.Always(), func(r *api.AddParams) *bool { return &r.RawLeaves },
		"store leaves as raw blocks; default: true with CID version 1")
)

// buildParams control how a file is split into blocks.
var buildParams = param.List[api.AddParams]{
	param.Query("layout", param.OneOf("balanced", "trickle").Default("balanced"), func(r *api.AddParams) *string { return &r.Layout },
		"`balanced` or `trickle`; default: `balanced`"),
	param.Query("chunker", param.Text, func(r *api.AddParams) *string { return &r.Chunker },
		"`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`"),
	rawLeaves,
	cidVersion,
	param.Query("hash", param.Text, func(r *api.AddParams) *string { return &r.HashFun },
		"name of the hash function; default: `sha2-256`"),
	{Read: implyDefaults},
}

// dagParams control how files are turned into a DAG.
var dagParams = param.List[api.AddParams]{
	param.Within(func(r *api.AddParams) *api.PinOptions { return &r.PinOptions }, PinOptions),
	{Read: readLifetime, Write: writeLifetime},
	param.Query("format", addFormat, func(r *api.AddParams) *string { return &r.Format },
		"`unixfs` for files, `car` for a CAR with one root, or in `POST /add` also one part of a split CAR; default: `unixfs`. "+
			"`unixfs-v1-2025` is `unixfs` with that `cid-profile`, and is refused by peers that would ignore the profile"),
	cidProfile,
	param.Within(param.Whole[api.AddParams], buildParams...),
	param.Query("wrap-with-directory", param.Bool, func(r *api.AddParams) *bool { return &r.Wrap },
		"wrap the files in a directory"),
	param.Query("local", param.Bool, func(r *api.AddParams) *bool { return &r.Local },
		"write to one holder only, preferably this peer; the other holders fetch from it"),
}

var outputParams = param.List[api.AddParams]{
	param.Query("progress", param.Bool, func(r *api.AddParams) *bool { return &r.Progress },
		"also stream the number of bytes read"),
	param.Query("stream-channels", param.Bool.Default("true").Always(), func(r *api.AddParams) *bool { return &r.StreamChannels },
		"if false, return one JSON array at the end; default: true"),
}

var storeParams = param.List[api.AddParams]{
	param.Query("no-pin", param.Bool, func(r *api.AddParams) *bool { return &r.NoPin },
		"write the blocks without pinning them"),
	param.Query("only-hash", param.Bool, func(r *api.AddParams) *bool { return &r.OnlyHash },
		"compute the CIDs without writing anything"),
}

// UploadParams are the parameters of upload URLs and resumable uploads, which stream no output.
var UploadParams = slices.Concat(dagParams, storeParams)

// AddParams are the parameters of POST /add, besides AddPartial. Read them into api.NewAddParams().
var AddParams = slices.Concat(dagParams, outputParams, storeParams, param.List[api.AddParams]{
	param.Query("expected-size", param.Size, func(r *api.AddParams) *uint64 { return &r.ExpectedSize },
		"the approximate size of an upload with one root, which can then be written directly in the "+
			"[erasure code of its namespace](namespaces.md#erasure-code-for-large-pins)").Ignorable(),
	withoutEffect("recursive"),
	withoutEffect("hidden"),
	unsupported("nocopy", "not supported, blocks are always copied into the cluster"),
	{Read: checkAdd},
})

// AddPartial is a parameter of POST /add whose default depends on a header.
var AddPartial = param.List[bool]{param.Query("partial", param.Bool, param.Whole,
	"accept a CAR that lacks blocks or a root, as one part of a split CAR; default: true, unless the request has `shard`, `erasure` or the header `X-Stream-End`").
	Unused(withoutCAR).Ignorable()} // an older peer refuses only a CAR that is a part

// readLifetime keeps the relative form of the pin option expire-in, which counts from the end of the upload.
func readLifetime(p *api.AddParams, from param.Source) (err error) {
	if text := from.Query.Get("expire-in"); text != "" {
		p.ExpireIn, err = param.Duration.Parse(text)
	}
	if from.Query.Get("expire-at") != "" {
		p.ExpireIn = 0
	}
	return param.Invalid("expire-in", err)
}

func writeLifetime(p *api.AddParams, to param.Target) error {
	if p.ExpireIn > 0 {
		to.Query.Del("expire-at")
		to.Query.Set("expire-in", p.ExpireIn.String())
	}
	return nil
}

// implyDefaults follows 'ipfs add': other hashes imply CID version 1, and version 1 implies raw leaves.
func implyDefaults(p *api.AddParams, from param.Source) error {
	if !cidVersion.Given(from) && p.HashFun != "sha2-256" {
		p.CidVersion = 1
	}
	if !rawLeaves.Given(from) && p.CidProfile() == "" {
		p.RawLeaves = p.CidVersion > 0
	}
	return nil
}

// withoutEffect declares an option of IPFS Cluster's client, which is only validated.
func withoutEffect(name string) param.Param[api.AddParams] {
	return param.Query(name, param.Bool, func(*api.AddParams) *bool { return new(bool) }, "accepted for compatibility with IPFS Cluster; has no effect")
}

// unsupported declares an option of IPFS Cluster that must be false.
func unsupported(name, why string) param.Param[api.AddParams] {
	flag := param.Query(name, param.Bool, param.Whole, "not supported; must be false")
	return param.Param[api.AddParams]{Docs: flag.Docs, Read: func(_ *api.AddParams, from param.Source) error {
		var on bool
		if err := flag.Read(&on, from); !on {
			return err
		}
		return api.Errorf(api.CodeUnsupported, "parameter %s: %s; omit it", name, why)
	}}
}

// checkAdd rejects conflicting parameters.
func checkAdd(p *api.AddParams, _ param.Source) error {
	switch {
	case p.Format == "car" && p.Wrap:
		return api.Errorf(api.CodeInvalid, "parameter wrap-with-directory cannot be used with format=car, which has its own root")
	case p.InShards() && !p.OnlyHash && (p.NoPin || p.Local):
		return api.Errorf(api.CodeInvalid, "a sharded add pins its content on several peers; omit shard and erasure, or no-pin and local")
	case p.CidVersion == 0 && p.HashFun != "sha2-256":
		return api.Errorf(api.CodeInvalid, "parameter hash invalid: cid-version 0 supports only sha2-256; use cid-version=1")
	}
	return nil
}
