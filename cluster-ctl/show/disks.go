package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// diskRow is one disk, or a peer that did not answer.
type diskRow struct {
	api.Disk
	of *api.PeerDisks
}

// Disks writes a row for each disk, and for each peer that did not answer.
func Disks(s *Screen, peers []api.PeerDisks) error {
	if s.JSON {
		return JSON(s.Out, peers)
	}
	var rows []diskRow
	for _, p := range peers {
		if p.Error != "" {
			rows = append(rows, diskRow{api.Disk{State: "unknown", Detail: p.Error}, &p})
		}
		for _, d := range p.Disks {
			rows = append(rows, diskRow{d, &p})
		}
	}
	return Slice(s, rows, diskListing())
}

// Retirement writes how far the retirement of a disk has come, and whether it can be taken out.
func Retirement(w io.Writer, d api.Disk) {
	switch {
	case d.State == api.DiskRetired:
		fmt.Fprintf(w, "%s is retired and can be taken out; remove it from ipfs.disks\n", Name(d.Path))
	case d.Repository && d.State != api.DiskRetiring:
		fmt.Fprintf(w, "%s holds no more packs; the peer still needs its disk for the database\n", Name(d.Path))
	default:
		fmt.Fprintf(w, "%s is %s: %s; leave it in until 'cluster-ctl disks ls' shows it as retired\n",
			Name(d.Path), Name(string(d.State)), DiskProgress(d))
	}
}

// DiskProgress says how much has left a retiring disk.
func DiskProgress(d api.Disk) string {
	return humanize.IBytes(d.MovedBytes()) + " of " + humanize.IBytes(d.RetireBytes) + " moved"
}

func (r diskRow) peer() string { return peerLabel(r.of.PeerName, r.of.Peer.String()) }

func (r diskRow) state() string { return string(r.State) }

// known returns value, or "" for a disk that is not in use.
func (r diskRow) known(value string) string {
	if !r.State.Usable() {
		return ""
	}
	return value
}

func (r diskRow) packs() string { return r.known(humanize.IBytes(r.PackBytes)) }

func (r diskRow) fill() string {
	if r.TotalBytes == 0 {
		return ""
	}
	return fmt.Sprintf("%.0f%% of %s", 100*float64(r.UsedBytes())/float64(r.TotalBytes), humanize.IBytes(r.TotalBytes))
}

func (r diskRow) note() string {
	if r.State == api.DiskRetiring {
		return joinSet("; ", DiskProgress(r.Disk), r.Detail)
	}
	return r.Detail
}

func diskListing() Listing[diskRow] {
	return Listing[diskRow]{Empty: "no peer stores its blocks in packs",
		Text: func(w io.Writer, r diskRow) {
			fmt.Fprintf(w, "%s | %s | %s | packs: %s | fill: %s | %s\n", r.peer(), cmp.Or(Name(r.Path), "-"), Name(r.state()),
				cmp.Or(r.packs(), "-"), cmp.Or(r.fill(), "-"), cmp.Or(Sentence(r.note()), "-"))
		},
		Columns: []Column[diskRow]{
			{Name: "PEER", Fit: Wrapped, Cell: diskRow.peer},
			{Name: "DIRECTORY", Fit: Wrapped, Cell: func(r diskRow) string { return r.Path }},
			{Name: "STATE", Cell: diskRow.state},
			{Name: "PACKS", Cell: diskRow.packs},
			{Name: "FILL", Cell: diskRow.fill},
		},
		Notes: func(r diskRow) []string { return []string{r.note()} },
		Fields: []Field[diskRow]{
			{"peer", func(r diskRow) string { return r.of.Peer.String() }},
			{"peername", func(r diskRow) string { return r.of.PeerName }},
			{"path", func(r diskRow) string { return r.Path }},
			{"repository", func(r diskRow) string { return strconv.FormatBool(r.Repository) }},
			{"state", diskRow.state},
			{"pack_bytes", func(r diskRow) string { return r.known(Number(r.PackBytes)) }},
			{"free_bytes", func(r diskRow) string { return r.known(Number(r.FreeBytes)) }},
			{"total_bytes", func(r diskRow) string { return r.known(Number(r.TotalBytes)) }},
			{"retire_bytes", func(r diskRow) string { return r.known(Number(r.RetireBytes)) }},
			{"detail", func(r diskRow) string { return r.Detail }},
		}}
}
