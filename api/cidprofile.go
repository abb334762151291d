package api

// CidProfileV1 is the CID profile of IPIP-499 for new content. Implementations that follow it give the same files
// the same CIDs.
const CidProfileV1 = "unixfs-v1-2025"

// UseCidProfile sets the options that a CID profile defines. Changes to Layout, Chunker, RawLeaves, CidVersion and
// HashFun after the call override it, as the flags of 'ipfs add' do. An unknown name is an error with CodeInvalid,
// and changes nothing.
func (p *AddParams) UseCidProfile(name string) error {
	if name != CidProfileV1 {
		return Errorf(CodeInvalid, "%.64q is not a supported CID profile; use %s, or omit it for the default CIDs of 'ipfs add'", name, CidProfileV1)
	}
	p.cidProfile = name
	p.Layout, p.Chunker, p.RawLeaves, p.CidVersion, p.HashFun = "balanced", "size-1048576", true, 1, "sha2-256"
	u := &p.Unixfs
	u.FileLinks, u.DirectoryLinks, u.HAMTFanout, u.ShardAbove, u.ShardBy = 1024, 0, 256, 256<<10, "block"
	return nil
}

// CidProfile returns the name that UseCidProfile has accepted, or "".
func (p AddParams) CidProfile() string { return p.cidProfile }
