package dist

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	metadataFile     = "product.json"
	maxMetadataValue = 2000 // bytes
	metadataFields   = "the fields are name, description, owner, license, homepage and date, each a string"
)

// metadata is the content of product.json. Every field is optional.
type metadata struct {
	Name        string `json:"name,omitempty"`
	Description string `json:"description,omitempty"`
	Owner       string `json:"owner,omitempty"`
	License     string `json:"license,omitempty"`
	Homepage    string `json:"homepage,omitempty"`
	Date        string `json:"date,omitempty"` // as 2030-01-31
}

func parseMetadata(text string) (metadata, error) {
	var m metadata
	fields := map[string]*string{"name": &m.Name, "description": &m.Description, "owner": &m.Owner, "license": &m.License,
		"homepage": &m.Homepage, "date": &m.Date}
	decoder := json.NewDecoder(strings.NewReader(text))
	if err := decodeFields(decoder, fields); err != nil {
		line, _ := textfile.Position(text, textfile.JSONErrorOffset(decoder, err))
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("the JSON object is incomplete")
		}
		if errors.As(err, new(*json.SyntaxError)) {
			err = fmt.Errorf("%w; JSON allows no comments, and no comma after the last field", err)
		}
		return m, fmt.Errorf("line %d: %w", line, err)
	}
	if _, err := time.Parse(time.DateOnly, m.Date); m.Date != "" && err != nil {
		return m, fmt.Errorf("date: %q is not a date such as 2030-01-31", m.Date)
	}
	if u, err := url.Parse(m.Homepage); m.Homepage != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http") {
		return m, fmt.Errorf("homepage: %q is not a URL that begins with https:// or http://", m.Homepage)
	}
	return m, nil
}

// decodeFields reads one JSON object into fields. Unlike json.Unmarshal, it rejects a repeated field.
func decodeFields(decoder *json.Decoder, fields map[string]*string) error {
	if first, err := decoder.Token(); err != nil || first != json.Delim('{') {
		return errors.New(`expected a JSON object such as {"name": "Tool", "license": "MIT"}`)
	}
	for {
		token, err := decoder.Token()
		if err != nil {
			return err
		}
		if token == json.Delim('}') {
			break
		}
		key, _ := token.(string)
		field := fields[key]
		if field == nil {
			return fmt.Errorf("unknown or repeated field %.40q; %s", key, metadataFields)
		}
		delete(fields, key)
		if err := decoder.Decode(field); errors.As(err, new(*json.UnmarshalTypeError)) {
			return fmt.Errorf("%s must be a string", key)
		} else if err != nil {
			return err
		}
		*field = strings.TrimSpace(*field)
		if len(*field) > maxMetadataValue {
			return fmt.Errorf("%s has more than %d bytes; shorten it", key, maxMetadataValue)
		}
		if strings.ContainsFunc(*field, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }) {
			return fmt.Errorf("%s has control characters, such as colour codes; remove them", key)
		}
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected text after the JSON object")
	}
	return nil
}
