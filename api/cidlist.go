package api

import (
	"encoding/json"
	"slices"
	"strings"
)

// CidList is a short list of CIDs. Unlike a slice, it leaves the structs that hold it comparable. In JSON
// it is an array. The zero value is the empty list.
type CidList string

// NewCidList returns the list of those cids that are defined.
func NewCidList(cids ...Cid) CidList {
	var texts []string
	for _, c := range cids {
		if c.Defined() {
			texts = append(texts, c.String())
		}
	}
	return CidList(strings.Join(texts, ", "))
}

// All returns the CIDs in their order.
func (l CidList) All() []Cid {
	cids := []Cid{}
	for text := range strings.SplitSeq(string(l), ", ") {
		if c, err := DecodeCid(text); err == nil {
			cids = append(cids, c)
		}
	}
	return cids
}

// Contains reports whether c is in the list.
func (l CidList) Contains(c Cid) bool { return l != "" && slices.Contains(l.All(), c) }

// MarshalJSON encodes the list as an array of strings.
func (l CidList) MarshalJSON() ([]byte, error) { return json.Marshal(l.All()) }

// UnmarshalJSON decodes an array of CID strings.
func (l *CidList) UnmarshalJSON(data []byte) error {
	var cids []Cid
	if err := json.Unmarshal(data, &cids); err != nil {
		return err
	}
	*l = NewCidList(cids...)
	return nil
}
