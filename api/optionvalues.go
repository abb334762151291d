package api

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func checkPriority(o *PinOptions) error {
	switch o.Priority {
	case "", PriorityLow, PriorityNormal, PriorityHigh:
		return nil
	}
	return Errorf(CodeInvalid, "unknown priority %q; it is low, normal or high", o.Priority)
}

func noFactor(o *PinOptions) bool { return o.ReplicationFactorMin == 0 && o.ReplicationFactorMax == 0 }

func readNumber(to *int, in Given) (err error) {
	if *to, err = strconv.Atoi(in.Text); err != nil {
		return Errorf(CodeInvalid, "%q is not a whole number", in.Text)
	}
	return nil
}

// readMaxDepth reads a mode as a number. One that was given as a text, too, has to agree.
func readMaxDepth(o *PinOptions, in Given) error {
	var depth int
	if err := readNumber(&depth, in); err != nil {
		return err
	}
	mode, err := o.Mode.within(depth)
	if err == nil {
		o.Mode = mode
	}
	return err
}

// Bytes is how much something may have, which users write as 10GiB or 500MB.
type Bytes uint64

// String rounds it.
func (b Bytes) String() string { return humanize.IBytes(uint64(b)) }

func readMaxSize(o *PinOptions, in Given) error {
	size, err := syntax.Size(in.Text)
	if err != nil {
		return Errorf(CodeInvalid, "%v", err)
	}
	if size == 0 { // in an update it would be passed over: the limit of the other pin stays
		return Errorf(CodeInvalid, "no pin has 0 bytes; leave it out for a pin of any size")
	}
	o.MaxSize = Bytes(size)
	return nil
}

// Most is how many bytes a pin may have on a peer that fetches so many for one; 0: any number.
func (o *PinOptions) Most(fetches uint64) uint64 {
	if own := uint64(o.MaxSize); own > 0 && (fetches == 0 || own < fetches) {
		return own
	}
	return fetches
}

// Exceeded says whether a pin of which a peer has so many bytes, and not all, is larger than it may be.
func (o *PinOptions) Exceeded(bytes uint64) bool {
	return o.MaxSize > 0 && bytes >= uint64(o.MaxSize)
}

func readExpireIn(o *PinOptions, in Given) error {
	after, err := syntax.Duration(in.Text)
	if err != nil {
		return Errorf(CodeInvalid, "%q is not a duration such as 72h or 30d", in.Text)
	}
	if after < time.Second {
		return Errorf(CodeInvalid, "%q is shorter than a second", in.Text)
	}
	o.ExpireAt = in.Now.Add(after)
	return nil
}

// readExpireAt refuses the past: a pin that ends at once is a mistake. The zero
// time is what clients of the incumbent send for never.
func readExpireAt(o *PinOptions, in Given) error {
	at, err := syntax.Time(in.Text)
	switch {
	case err != nil:
		return Errorf(CodeInvalid, "%v", err)
	case at.IsZero():
		at = time.Time{}
	case !at.After(in.Now):
		return Errorf(CodeInvalid, "%q is not in the future", in.Text)
	}
	o.ExpireAt = at
	return nil
}

func checkMetadata(o *PinOptions) error {
	if len(o.Metadata) > MaxMetadataKeys {
		return Errorf(CodeInvalid, "%d metadata keys; at most %d are kept", len(o.Metadata), MaxMetadataKeys)
	}
	size := 0
	for k, v := range o.Metadata {
		if k == "" {
			return Errorf(CodeInvalid, "a metadata key is empty")
		}
		size += len(k) + len(v)
	}
	if size > MaxMetadataBytes {
		return Errorf(CodeInvalid, "the metadata has %d bytes; at most %d are kept", size, MaxMetadataBytes)
	}
	return nil
}

// ValidateSpreadBy checks the tags over whose values replicas are spread.
func ValidateSpreadBy(tags []string) error {
	if len(tags) > MaxSpreadBy {
		return Errorf(CodeInvalid, "%d tags; replicas are spread over at most %d", len(tags), MaxSpreadBy)
	}
	for i, tag := range tags {
		if tag == "" || strings.ContainsAny(tag, ",= ") || len(tag) > MaxTagBytes {
			return Errorf(CodeInvalid, "%q is not the name of a tag, such as zone", tag)
		}
		if slices.Contains(tags[:i], tag) {
			return Errorf(CodeInvalid, "the tag %q is there twice", tag)
		}
	}
	return nil
}

// ValidateTags checks what holders must have, or must not have: TAG=VALUE.
func ValidateTags(tags []string) error {
	if len(tags) > MaxTags {
		return Errorf(CodeInvalid, "%d tags; at most %d can be asked for", len(tags), MaxTags)
	}
	for _, tag := range tags {
		if name, value, _ := strings.Cut(tag, "="); name == "" || value == "" || strings.ContainsAny(tag, ", ") || len(tag) > MaxTagBytes {
			return Errorf(CodeInvalid, "%q is not TAG=VALUE, such as zone=eu-1", tag)
		}
	}
	return nil
}

func errStaysProtected() error {
	return Errorf(CodeInvalid, "pinning takes no protection off unless it is forced: leave this out, and use 'cluster-ctl pin add --force', or force=true in the REST API")
}
