package ipnsrecord

import (
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
)

// MaxSize is the size limit of a record in bytes.
const MaxSize = ipns.MaxRecordSize

// Sign returns a record that points the name of key to value. Resolvers may cache it for ttl.
func Sign(key crypto.PrivKey, value api.Path, sequence uint64, expires time.Time, ttl time.Duration) ([]byte, error) {
	target, err := path.NewPath(string(value))
	if err != nil {
		return nil, fmt.Errorf("sign an IPNS record: %w", err)
	}
	record, err := ipns.NewRecord(key, target, sequence, expires, ttl)
	if err != nil {
		return nil, fmt.Errorf("sign an IPNS record: %w", err)
	}
	return ipns.MarshalRecord(record)
}

// Verify checks that data is an unexpired record that the key of name (/ipns/KEY) has signed, and
// describes it. Errors have code invalid.
func Verify(name string, data []byte) (api.NameRecord, error) {
	out, err := verify(name, data)
	if err != nil {
		return api.NameRecord{}, api.Errorf(api.CodeInvalid, "the IPNS record of %s is invalid: %w", name, err)
	}
	return out, nil
}

func verify(name string, data []byte) (out api.NameRecord, err error) {
	key, err := ipns.NameFromString(name)
	if err != nil {
		return out, err
	}
	record, err := ipns.UnmarshalRecord(data)
	if err != nil {
		return out, err
	}
	if err := ipns.ValidateWithName(record, key); err != nil {
		return out, err
	}
	value, err := record.Value()
	if err != nil {
		return out, err
	}
	expires, err := record.Validity()
	if err != nil {
		return out, err
	}
	sequence, err := record.Sequence()
	return api.NameRecord{Name: name, Value: api.Path(value.String()), Sequence: sequence, Expires: expires.UTC()}, err
}
