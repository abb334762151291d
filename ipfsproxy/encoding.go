package ipfsproxy

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"

	"github.com/ipfs/go-cid"
)

// encoding is a response format, by the name that Kubo's encoding option gives it.
type encoding string

const (
	asJSON encoding = "json"
	asText encoding = "text"
	asXML  encoding = "xml"
)

// encoding returns the format that the request asks for.
func (c *call) encoding() (encoding, error) {
	switch name := encoding(c.text("encoding")); name {
	case "":
		return asJSON, nil
	case "textnl":
		return asText, nil
	case asJSON, asText, asXML:
		return name, nil
	default:
		return "", fmt.Errorf("invalid encoding: %s", name)
	}
}

func (e encoding) contentType() string {
	if e == asText {
		return "text/plain"
	}
	return "application/" + string(e)
}

// write encodes one output. element names it in XML, where Kubo uses the name of its Go type.
func (e encoding) write(w io.Writer, element string, v value) error {
	switch e {
	case asText:
		_, err := io.WriteString(w, v.text())
		return err
	case asXML:
		start := xml.StartElement{Name: xml.Name{Local: element}}
		if element == pinAddElement {
			return xml.NewEncoder(w).EncodeElement(pinAddXML(v), start)
		}
		return xml.NewEncoder(w).EncodeElement(v, start)
	}
	return json.NewEncoder(w).Encode(v)
}

const pinAddElement = "AddPinOutput"

// addPinOutput has the fields of both outputs of pin/add, because Kubo's XML omits neither.
type addPinOutput struct {
	Pins []string
	fetched
}

func pinAddXML(v value) (out addPinOutput) {
	switch v := v.(type) {
	case pinned:
		out.Pins = v.Pins
	case fetched:
		out.fetched = v
	}
	return out
}

// storedBlock is one output of block/put.
type storedBlock struct {
	Key  string
	Size int
}

func (v storedBlock) text() string { return v.Key + "\n" }

// storedNode is one output of dag/put.
type storedNode struct {
	Cid cid.Cid

	write writer
}

func (v storedNode) text() string { return v.write.write(v.Cid) + "\n" }

// relayPut sends the node's JSON response to block/put or dag/put in the requested encoding.
func (a *answer) relayPut(c *call, kept *capture) error {
	if a.encoding == asJSON {
		a.started = true
		kept.relay(a.w)
		return nil
	}
	if err := kept.failure(); err != nil {
		return err
	}
	write, err := c.writer()
	if err != nil {
		return err
	}
	maps.Copy(a.w.Header(), kept.header)
	for lines := json.NewDecoder(bytes.NewReader(kept.body.Bytes())); ; {
		var line struct {
			storedBlock
			Cid cid.Cid
		}
		switch err = lines.Decode(&line); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read the node's answer: %w", err)
		case line.Key != "":
			err = a.add(line.storedBlock)
		default:
			err = a.add(storedNode{Cid: line.Cid, write: write})
		}
		if err != nil {
			return err
		}
	}
}
