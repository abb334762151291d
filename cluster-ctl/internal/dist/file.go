package dist

import (
	"bytes"
	"crypto/sha512"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
)

// hashFile reads a file once to compute its CID and checksum.
func hashFile(name string, open func() (io.ReadCloser, error)) (node, error) {
	content, err := open()
	if err != nil {
		return node{}, err
	}
	defer content.Close()
	sum := sha512.New()
	file, err := chunk(io.TeeReader(content, sum), discard)
	file.name, file.open, file.sha512 = name, open, hex.EncodeToString(sum.Sum(nil))
	return file, err
}

func localFile(dir, name string) (node, error) {
	return hashFile(name, func() (io.ReadCloser, error) { return os.Open(filepath.Join(dir, name)) })
}

func memoryFile(name string, content []byte) node {
	file, _ := hashFile(name, func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }) // memory cannot fail
	return file
}

func jsonFile[T distJSON | manifest | catalog](name string, value T) (node, error) {
	text, err := json.MarshalIndent(value, "", "  ")
	return memoryFile(name, append(text, '\n')), err
}
