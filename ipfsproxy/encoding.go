package ipfsproxy

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
)

// encoding is a value of Kubo's encoding option.
type encoding string

const (
	encodingJSON encoding = "json"
	encodingText encoding = "text"
	encodingXML  encoding = "xml"
)

// encoding returns the requested response format.
func (c *call) encoding() (encoding, error) {
	switch name := encoding(c.text("encoding")); name {
	case "":
		return encodingJSON, nil
	case "textnl":
		return encodingText, nil
	case encodingJSON, encodingText, encodingXML:
		return name, nil
	default:
		return "", fmt.Errorf("invalid encoding: %s", name)
	}
}

func (e encoding) contentType() string {
	if e == encodingText {
		return "text/plain"
	}
	return "application/" + string(e)
}

// write encodes one output. element names it in XML, where Kubo uses the name of its Go type.
func (e encoding) write(w io.Writer, element string, v output) error {
	switch e {
	case encodingText:
		_, err := io.WriteString(w, v.text())
		return err
	case encodingXML:
		start := xml.StartElement{Name: xml.Name{Local: element}}
		if element == pinAddElement {
			return xml.NewEncoder(w).EncodeElement(pinAddXML(v), start)
		}
		return xml.NewEncoder(w).EncodeElement(v, start)
	}
	return json.NewEncoder(w).Encode(v)
}

const pinAddElement = "AddPinOutput"

// pinAddXMLOutput has the fields of both outputs of pin/add, because Kubo's XML omits neither.
type pinAddXMLOutput struct {
	Pins []string
	pinProgress
}

func pinAddXML(v output) (out pinAddXMLOutput) {
	switch v := v.(type) {
	case pinOutput:
		out.Pins = v.Pins
	case pinProgress:
		out.pinProgress = v
	}
	return out
}
