package api

import (
	"strconv"
	"strings"
)

// ErasureSince is the first command version with erasure coding.
const ErasureSince uint32 = 17

// Limits of an erasure code. Apply depends on them, so changing them needs a new command version.
const (
	minDataShards   = 2
	maxDataShards   = 16
	maxParityShards = 4
)

// Erasure is an erasure code such as "4+2": each stripe has four data and two parity shards, of which any four
// give the others. The empty string means none.
type Erasure string

// ParseErasure reads a code. It accepts a space for the plus sign, which is what an unescaped one in a URL becomes.
func ParseErasure(text string) (Erasure, error) {
	e := Erasure(strings.Replace(strings.TrimSpace(text), " ", "+", 1))
	if e.Data() == 0 {
		return "", errErasure(text)
	}
	return e, nil
}

func errErasure(text string) error {
	return Errorf(CodeInvalid, "%.32q is not a possible erasure code; give %d to %d data shards and 1 to %d parity shards, such as 4+2",
		text, minDataShards, maxDataShards, maxParityShards)
}

func (e Erasure) split() (data, parity int) {
	left, right, found := strings.Cut(string(e), "+")
	if !found {
		return 0, 0
	}
	data, _ = strconv.Atoi(left) // an error gives a number that is out of range
	parity, _ = strconv.Atoi(right)
	if data < minDataShards || data > maxDataShards || parity < 1 || parity > maxParityShards ||
		left != strconv.Itoa(data) || right != strconv.Itoa(parity) {
		return 0, 0
	}
	return data, parity
}

// Data returns the number of data shards in a stripe. Like Parity and Width, it is 0 if e is empty or invalid.
func (e Erasure) Data() int {
	data, _ := e.split()
	return data
}

// Parity returns the number of parity shards in a stripe, which is how many failures it survives.
func (e Erasure) Parity() int {
	_, parity := e.split()
	return parity
}

// Width returns the number of shards in a stripe, which is how many peers it needs.
func (e Erasure) Width() int { return e.Data() + e.Parity() }

// Copies returns the number of replicas that survive as many failures.
func (e Erasure) Copies() int { return e.Parity() + 1 }

// Stripe lists shards that can rebuild one another. No peer is allocated two of them.
type Stripe struct {
	Erasure Erasure `json:"erasure"`
	Shards  []Cid   `json:"shards"` // the data shards, and then the parity shards
}

// InShards reports whether o asks for shards, with or without parity.
func (o *PinOptions) InShards() bool { return o.Shard || o.Erasure != "" }

func checkErasure(o *PinOptions) error {
	switch replicas := max(o.ReplicationFactorMin, o.ReplicationFactorMax); {
	case o.Erasure == "":
		return nil
	case o.Erasure.Data() == 0:
		return errErasure(string(o.Erasure))
	case replicas > o.Erasure.Copies():
		return Errorf(CodeInvalid, "erasure code %s is as safe as %d replicas, but the replication is %d; lower it, or use more parity shards",
			o.Erasure, o.Erasure.Copies(), replicas)
	}
	return checkShard(o)
}
