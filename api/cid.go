package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Cid is a content identifier. Its JSON form is a string ("Qm…", "bafy…"), or null if it is
// undefined, as IPFS Cluster clients expect.
type Cid struct {
	cid.Cid
}

// NewCid wraps a CID.
func NewCid(c cid.Cid) Cid { return Cid{Cid: c} }

// maxCidLength limits the length of a CID string, because base58 decoding takes quadratic time. The
// longest CID that a node accepts has about 1,100 characters, in base 2.
const maxCidLength = 2048

// DecodeCid parses a CID string. Errors have code invalid.
func DecodeCid(text string) (Cid, error) {
	if len(text) > maxCidLength {
		return Cid{}, Errorf(CodeInvalid, "%s is not a CID: too long (%d characters)", quoteShort(text), len(text))
	}
	c, err := cid.Decode(text)
	if err == nil {
		return Cid{Cid: c}, nil
	}
	if len(text) == 46 && strings.EqualFold(text[:2], "Qm") && text[:2] != "Qm" {
		// Browsers lowercase the host part of ipfs://Qm….
		err = errors.New("CIDs that begin with Qm are case-sensitive, and the case of this one was changed")
	}
	return Cid{}, Errorf(CodeInvalid, "%s is not a CID: %w; expected one such as bafybei… or Qm…", quoteShort(text), err)
}

// quoteShort quotes text for an error message, truncating it if it is long.
func quoteShort(text string) string {
	const maxLen = 200
	if len(text) <= maxLen {
		return strconv.Quote(text)
	}
	return strconv.Quote(strings.ToValidUTF8(text[:maxLen], "")) + "…"
}

// String returns the CID as a string, or "" if it is undefined.
func (c Cid) String() string {
	if !c.Defined() {
		return ""
	}
	return c.Cid.String()
}

// MarshalJSON encodes the CID as a string, or as null if it is undefined.
func (c Cid) MarshalJSON() ([]byte, error) {
	if !c.Defined() {
		return []byte("null"), nil
	}
	text := c.Cid.String()
	return append(append(append(make([]byte, 0, len(text)+2), '"'), text...), '"'), nil // no multibase alphabet needs JSON escapes
}

// UnmarshalJSON decodes a CID string. null and "" yield the undefined CID.
func (c *Cid) UnmarshalJSON(data []byte) error {
	text, plain := unquoteAlnum(data)
	if !plain {
		var value *string
		if err := json.Unmarshal(data, &value); err != nil {
			return fmt.Errorf("a CID must be a JSON string: %w", err)
		}
		if value != nil {
			text = *value
		}
	}
	if text == "" {
		*c = Cid{}
		return nil
	}
	decoded, err := DecodeCid(text)
	if err != nil {
		return err
	}
	*c = decoded
	return nil
}

// unquoteAlnum returns the content of a JSON string that has only ASCII letters and digits. It
// returns false for any other input.
func unquoteAlnum(data []byte) (string, bool) {
	if len(data) < 2 || data[0] != '"' || data[len(data)-1] != '"' {
		return "", false
	}
	text := data[1 : len(data)-1]
	for _, b := range text {
		if (b < 'a' || b > 'z') && (b < 'A' || b > 'Z') && (b < '0' || b > '9') {
			return "", false
		}
	}
	return string(text), true
}

// MarshalBinary returns the bytes of the CID, which are empty if it is undefined.
func (c Cid) MarshalBinary() ([]byte, error) { return c.Bytes(), nil }

// UnmarshalBinary decodes the result of MarshalBinary.
func (c *Cid) UnmarshalBinary(data []byte) error {
	if len(data) == 0 {
		*c = Cid{}
		return nil
	}
	decoded, err := cid.Cast(data)
	if err != nil {
		return fmt.Errorf("decode CID: %w", err)
	}
	*c = Cid{Cid: decoded}
	return nil
}

// DecodePeer parses a peer ID. Errors have code invalid.
func DecodePeer(text string) (peer.ID, error) {
	id, err := peer.Decode(text)
	if err != nil {
		return "", Errorf(CodeInvalid, "%q is not a peer ID: %w; 'cluster-ctl peers ls' lists the peer IDs", text, err)
	}
	return id, nil
}
