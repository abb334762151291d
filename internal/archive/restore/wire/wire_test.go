package wire

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func fillWithCids(wanted []api.Block) error {
	for i := range wanted {
		wanted[i].Data = wanted[i].Cid.Bytes()
	}
	return nil
}

func TestReferencesKeepTheirPlace(t *testing.T) {
	c := cid.MustParse("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn")
	var body bytes.Buffer
	var want []api.Block
	w, _ := NewWriter(&body, Header{}, nil)
	for i := range 3 * batchBlocks {
		if want = append(want, api.Block{Cid: api.NewCid(c), Data: c.Bytes()}); i%300 == 1 {
			want[i].Data = []byte("sent")
			_ = w.Block(c, want[i].Data)
		} else {
			_ = w.Reference(c, i*100)
		}
	}
	_ = w.End()
	if _, got, err := readAll(body.Bytes()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %d blocks, %v", len(got), err)
	}
	if _, _, err := cid.CidFromBytes(append([]byte{referenceMark}, c.Bytes()...)); err == nil {
		t.Error("earlier releases would take a reference for a block")
	}
}

func readAll(body []byte) (r Request, blocks []api.Block, err error) {
	if r, err = Read(bytes.NewReader(body)); err != nil {
		return r, nil, err
	}
	for block, err := range r.Blocks(fillWithCids) {
		if err != nil {
			return r, blocks, err
		}
		blocks = append(blocks, block)
	}
	return r, blocks, nil
}

// A request that is cut off anywhere, also between two blocks, must not look complete.
func TestTruncationIsDetected(t *testing.T) {
	header := Header{RestorePlacement: ops.RestorePlacement{Min: 1, Max: 2, Require: []string{"zone=a"}}, Exists: true}
	blocks := []api.Block{
		{Cid: api.NewCid(cid.MustParse("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn")), Data: []byte{10, 2, 8, 1}},
		{Cid: api.NewCid(cid.MustParse("bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku")), Data: []byte{}},
	}
	var body bytes.Buffer
	w, _ := NewWriter(&body, header, []byte("pins"))
	for _, block := range blocks {
		_ = w.Block(block.Cid.Cid, block.Data)
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	r, got, err := readAll(body.Bytes())
	if err != nil || !reflect.DeepEqual(r.Header, header) || string(r.Pins) != "pins" || !reflect.DeepEqual(got, blocks) {
		t.Errorf("got %+v, %v, %v", r.Header, got, err)
	}
	for n := range body.Len() {
		if _, _, err := readAll(body.Bytes()[:n]); api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
	for text, want := range map[string]api.Code{"\x01x": api.CodeInvalid, "\x02{}\x00\x01x": api.CodeInvalid, "\x02{}\x00\xff\xff\xff\x01": api.CodeTooLarge} {
		if _, _, err := readAll([]byte(text)); api.CodeOf(err) != want {
			t.Errorf("%q: %v", text, err)
		}
	}
}
