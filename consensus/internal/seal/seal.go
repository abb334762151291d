package seal

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
)

// Add appends a SHA-256 as the last field of a JSON object, because a flipped bit in a number is
// still valid JSON. Older releases ignore the field.
func Add(object []byte) []byte {
	body := bytes.TrimSuffix(object, []byte("}"))
	sum := sha256.Sum256(body)
	return fmt.Appendf(bytes.Clone(body), "%s%s\"}", sumField, hex.EncodeToString(sum[:]))
}

const sumField = `,"sum":"`

var errChecksum = errors.New("corrupt data: checksum mismatch")

// Check verifies an object's checksum. It accepts an object without one, as written by older releases.
func Check(object []byte) error {
	at := bytes.LastIndex(object, []byte(sumField))
	if at < 0 {
		return nil
	}
	sum := sha256.Sum256(object[:at])
	if string(object[at:]) != sumField+hex.EncodeToString(sum[:])+`"}` {
		return errChecksum
	}
	return nil
}
