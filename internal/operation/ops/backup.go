package ops

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

func sampleFile(name, content string) operation.File {
	return operation.File{Name: name, Write: func(w io.Writer) error { _, err := io.WriteString(w, content); return err }}
}

// BackupPinset is a POST so that the router audits it.
var BackupPinset = operation.Op[operation.None, operation.File]{
	Method: "POST", Path: "/backup/pinset", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Downloads the pinset for a [content backup](../operations/backup.md): a line of JSON with the fields `cluster`, `index`, " +
		"`stale` and `secrets`, and then a gzipped export. It needs no leader.",
	Sample: sampleFile("pinset", `{"cluster":"demo","index":7,"secrets":0}`+"\n"),
}

// BackupSecrets has the recipients in its body, because a private key that is given by mistake must not be logged.
var BackupSecrets = operation.Op[[]byte, operation.File]{
	Method: "POST", Path: "/backup/secrets", Scope: api.ScopeAdmin, Strict: true, NoStore: true, Freshness: operation.Refreshed,
	Summary: "Downloads the webhooks and the keys of all namespaces, encrypted with age.",
	Body: &operation.Body[[]byte]{Limit: 64 << 10, Field: param.Whole[[]byte],
		Description: "The public keys that can decrypt the response, one per line.", Example: "--data-binary @recipients.txt"},
	Errors: []api.Code{api.CodeTooLarge},
	Sample: sampleFile("secrets.age", "age-encryption.org/v1\n"),
}

// BackupBlocks changes nothing, and a backup calls it thousands of times, so it is not audited.
var BackupBlocks = operation.Op[[]byte, operation.File]{
	Method: "POST", Path: "/backup/blocks", Scope: api.ScopeAdmin, Strict: true, NoStore: true, Audited: true,
	Summary: "Downloads blocks from the members, never from the IPFS network. Each answer, in any order, is a line with the number of the " +
		"request's line, from 0, and either the size of the block, which follows, or `not_found` or `unavailable`.",
	Body: &operation.Body[[]byte]{Limit: 1 << 20, Field: param.Whole[[]byte], Example: "--data-binary @blocks.txt",
		Description: "Up to 512 lines, each with the CID of a block, a space, and the CID of a pin that contains it."},
	Errors: []api.Code{api.CodeTooLarge},
	Sample: sampleFile("blocks", "0 not_found\n"),
}

// EncodeWanted returns the request of BackupBlocks.
func EncodeWanted(wanted []api.WantedBlock) (body []byte) {
	for _, want := range wanted {
		pin := want.Cid
		if want.Pin.Defined() {
			pin = want.Pin
		}
		body = fmt.Appendf(body, "%s %s\n", want.Cid, pin)
	}
	return body
}

// ParseWanted is the inverse of EncodeWanted.
func ParseWanted(body []byte) (wanted []api.WantedBlock, err error) {
	for line := range bytes.Lines(body) {
		if len(wanted) == api.MaxWantedBlocks {
			return nil, api.Errorf(api.CodeTooLarge, "too many blocks; request at most %d at once", api.MaxWantedBlocks)
		}
		blockText, pinText, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
		block, blockErr := cid.Decode(blockText)
		pin, pinErr := cid.Decode(pinText)
		if blockErr != nil || pinErr != nil {
			return nil, api.Errorf(api.CodeInvalid, "line %d is not the CID of a block, a space and the CID of a pin", len(wanted)+1)
		}
		wanted = append(wanted, api.WantedBlock{Cid: api.NewCid(block), Pin: api.NewCid(pin)})
	}
	return wanted, nil
}

// WriteSupplied writes one answer of BackupBlocks.
func WriteSupplied(w io.Writer, block api.SuppliedBlock) error {
	if block.Missing != "" {
		_, err := fmt.Fprintf(w, "%d %s\n", block.Wanted, block.Missing)
		return err
	}
	if _, err := fmt.Fprintf(w, "%d %d\n", block.Wanted, len(block.Data)); err != nil {
		return err
	}
	_, err := w.Write(block.Data)
	return err
}

const maxSuppliedBytes = 64 << 20

// ReadSupplied reads the next answer of BackupBlocks into block, whose Data it reuses. It returns io.EOF at the end.
func ReadSupplied(in *bufio.Reader, block *api.SuppliedBlock) error {
	line, err := in.ReadSlice('\n')
	if err == io.EOF && len(line) > 0 {
		return errSuppliedCutOff
	} else if err != nil {
		return err
	}
	number, outcome, _ := strings.Cut(string(line[:len(line)-1]), " ")
	if block.Wanted, err = strconv.Atoi(number); err != nil {
		return errSuppliedInvalid
	}
	if block.Missing, block.Data = api.Code(outcome), block.Data[:0]; block.Missing == api.CodeNotFound || block.Missing == api.CodeUnavailable {
		return nil
	}
	size, err := strconv.Atoi(outcome)
	if err != nil || size < 0 || size > maxSuppliedBytes {
		return errSuppliedInvalid
	}
	block.Missing, block.Data = "", slices.Grow(block.Data, size)[:size]
	if _, err = io.ReadFull(in, block.Data); err == io.EOF || err == io.ErrUnexpectedEOF {
		return errSuppliedCutOff
	}
	return err
}

var (
	errSuppliedCutOff  = api.Errorf(api.CodeUnavailable, "the response with blocks was cut off")
	errSuppliedInvalid = api.Errorf(api.CodeInternal, "the response is not a list of blocks; a proxy may have replaced it")
)
