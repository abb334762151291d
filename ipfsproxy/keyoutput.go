package ipfsproxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multibase"
)

// keyEncoder returns the function that formats key IDs in the requested ipns-base.
func (c *call) keyEncoder() (func(peer.ID) string, error) {
	name := cmp.Or(c.text(ipnsBaseOption.name), "base36")
	if name == "b58mh" || name == "v0" {
		return peer.ID.String, nil
	}
	base, err := multibase.EncoderByName(name)
	return func(id peer.ID) string { return peer.ToCid(id).Encode(base) }, err
}

// escapeLabel escapes backslashes and unprintable characters, as Kubo does in text.
func escapeLabel(label string) string {
	quoted := strconv.Quote(label)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

type keyOutput struct {
	Name string
	ID   string `json:"Id" xml:"Id"`
}

func (v keyOutput) text() string { return v.ID + "\n" }

type keyListOutput struct {
	Keys []keyOutput
	long bool
}

func (v keyListOutput) text() string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 1, 2, 1, ' ', 0)
	for _, key := range v.Keys {
		if v.long {
			fmt.Fprintf(table, "%s\t%s\t\n", key.ID, escapeLabel(key.Name))
		} else {
			fmt.Fprintln(table, escapeLabel(key.Name))
		}
	}
	_ = table.Flush() // a strings.Builder never fails
	return out.String()
}

type keyRenameOutput struct {
	Was, Now  string
	ID        string `json:"Id" xml:"Id"`
	Overwrite bool
}

func (v keyRenameOutput) text() string {
	text := fmt.Sprintf("Key %s renamed to %s", v.ID, escapeLabel(v.Now))
	if v.Overwrite {
		text += " with overwriting"
	}
	return text + "\n"
}

// signatureOutput is the output of key sign or key verify.
type signatureOutput struct {
	Key            keyOutput
	Signature      string `json:",omitempty" xml:",omitempty"`
	SignatureValid *bool  `json:",omitempty" xml:",omitempty"`
}

// text returns JSON, because Kubo has no text form of these outputs.
func (v signatureOutput) text() string {
	data, _ := json.Marshal(v) // its fields always encode
	return string(data) + "\n"
}

type publishOutput struct {
	Name, Value string
	quiet       bool
}

func (v publishOutput) text() string {
	if v.quiet {
		return v.Name + "\n"
	}
	return fmt.Sprintf("Published to %s: %s\n", v.Name, escapeLabel(v.Value))
}

type resolveOutput struct{ Path string }

func (v resolveOutput) text() string { return v.Path + "\n" }
