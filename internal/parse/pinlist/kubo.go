package pinlist

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// kuboPin is a pin as 'ipfs pin ls' prints it.
type kuboPin struct{ Cid, Type, Name string }

// takeKuboPin queues or skips a pin. It returns false if the type is not one of Kubo's.
func (r *Reader) takeKuboPin(line int, kubo kuboPin) bool {
	mode := api.PinMode(kubo.Type)
	indirect := kubo.Type == "indirect" || strings.HasPrefix(kubo.Type, "indirect through ")
	if !indirect && mode != api.ModeRecursive && mode != api.ModeDirect {
		return false
	}
	id, err := api.DecodeCid(kubo.Cid)
	switch {
	case err != nil:
		r.fail(line, err)
	case indirect:
		r.skipIndirect()
	case api.IsNote(kubo.Name):
		r.warn("pins that a peer keeps in its IPFS node for its own use are skipped")
	default:
		r.queuePin(line, api.BulkLine{Cid: id, Options: api.PinOptions{Mode: mode, Name: kubo.Name}})
	}
	return true
}

func (r *Reader) skipIndirect() {
	r.warn("indirect pins are skipped: they are blocks of recursive pins")
}

// takeKuboLine handles "CID TYPE [NAME]". It returns false for any other text.
func (r *Reader) takeKuboLine(line int, text string) bool {
	id, rest, _ := strings.Cut(text, " ")
	kind, name, _ := strings.Cut(strings.TrimSpace(rest), " ")
	return isCid(id) && r.takeKuboPin(line, kuboPin{Cid: id, Type: kind, Name: strings.TrimSpace(name)})
}

// takeAddedLine handles "added CID NAME", as 'ipfs add' and 'cluster-ctl add' print it. They list a directory after
// its entries, and pin only the directory. One that wraps all others has no name, or its CID as a name.
func (r *Reader) takeAddedLine(line int, text string) bool {
	rest, added := strings.CutPrefix(text, "added ")
	first, name, _ := strings.Cut(rest, " ")
	if !added || !isCid(first) {
		return false
	}
	if top, _, below := strings.Cut(name, "/"); below {
		r.warn("added files below a directory are skipped: the directory's pin includes them")
		r.pages.directory = top
		return true
	}
	if name == first {
		name = ""
	}
	if name == "" || name == r.pages.directory {
		r.pages.directory = ""
	}
	id, _ := api.DecodeCid(first) // it is valid
	r.queueUnlessTitle(line, api.BulkLine{Cid: id, Options: api.PinOptions{Name: name}})
	return true
}

// takeRemotePin handles a line of 'ipfs pin remote ls': a CID, a status and a name, with tabs between them.
func (r *Reader) takeRemotePin(line int, text string) bool {
	cells := strings.Split(text, "\t")
	if len(cells) != 3 || !slices.Contains([]string{"queued", "pinning", "pinned", "failed"}, cells[1]) {
		return false
	}
	id, err := api.DecodeCid(cells[0])
	if err == nil {
		r.queuePin(line, api.BulkLine{Cid: id, Options: api.PinOptions{Name: strings.TrimSpace(cells[2])}})
	}
	return err == nil
}

// readKuboKey reads one member of {"Keys": {CID: {"Type": …, "Name": …}, …}}, or its end.
// The object can have millions of members in one line.
func (r *Reader) readKuboKey(first byte) error {
	line := r.line
	if first == ',' {
		return r.discard(1)
	}
	if n := r.lookingAt("}", "}"); n > 0 {
		r.inKeys = false
		return r.discard(n)
	}
	malformed := func() error {
		return api.Errorf(api.CodeInvalid, "line %d: the output of 'ipfs pin ls --enc=json' is malformed or truncated", r.line)
	}
	if first != '"' {
		return malformed()
	}
	key, err := r.value()
	if err != nil {
		return err
	}
	var pin kuboPin
	n := r.lookingAt(":", "{")
	if n == 0 || json.Unmarshal(key, &pin.Cid) != nil {
		return malformed()
	}
	if err := r.discard(n - 1); err != nil {
		return err
	}
	object, err := r.readValue()
	if object != nil && (json.Unmarshal(object, &pin) != nil || !r.takeKuboPin(line, pin)) {
		r.fail(line, errors.New(`a pin of 'ipfs pin ls --enc=json' has no valid "Type"`))
	}
	return err
}
