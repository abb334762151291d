package textfile

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"regexp"
)

// padding is what the lines of a PEM block have if it was copied from YAML, a mail or a web page.
var padding = regexp.MustCompile(`(?m)^[\t\p{Zs}]+|[\t\p{Zs}]+$`)

// ReadPEM returns the text of a PEM file, as NewUncheckedReader does, with its lines trimmed. It removes every byte order
// mark, because concatenated files have several, and each would hide the block after it.
func ReadPEM(path string) ([]byte, error) {
	data, err := os.ReadFile(existing(path))
	if err != nil {
		return nil, err
	}
	if data, err = io.ReadAll(NewUncheckedReader(bytes.NewReader(data))); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return padding.ReplaceAll(bytes.ReplaceAll(data, []byte("\ufeff"), nil), nil), nil
}

// RootsVariable names the file from which crypto/x509 reads the trusted certificates.
const RootsVariable = "SSL_CERT_FILE"

// RootsWarning returns a warning if the file of RootsVariable has blocks that ReadPEM finds and crypto/x509
// skips, or "".
func RootsWarning(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // reading a pipe could block or empty it
		return ""
	}
	raw, _ := os.ReadFile(path) // an unreadable file has no blocks either way
	clean, _ := ReadPEM(path)
	if countBlocks(raw) >= countBlocks(clean) {
		return ""
	}
	return fmt.Sprintf("%s: certificates in %s are ignored because of a byte order mark, indentation or the encoding; "+
		"save the file as plain ASCII", RootsVariable, path)
}

func countBlocks(data []byte) (count int) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		count++
	}
	return count
}
