package backup

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// recordReference is the JSON of a record's "reference". Like notAPin, it makes other importers refuse the line.
const recordReference = `"needs records"`

// recordLine is the JSON line that describes a replicated record in an export.
type recordLine struct {
	Type      api.PinType `json:"type"`
	Kind      string      `json:"kind"`
	Namespace *string     `json:"namespace"` // required, because the empty one means cluster-wide
	Name      string      `json:"name"`
	Value     *string     `json:"value"` // text, so that tools that rewrite JSON do not round its numbers

	// The reader ignores these, or has already checked them.
	Reference    json.RawMessage `json:"reference"`
	ExportBegins json.RawMessage `json:"export_begins,omitempty"`
	ExportEnds   json.RawMessage `json:"export_ends,omitempty"`
}

func newRecordLine(r *state.Record) recordLine {
	return recordLine{Type: pinlist.TypeRecord, Kind: r.Kind, Namespace: &r.Namespace, Name: r.Name, Value: &r.Value, Reference: []byte(recordReference)}
}

func parseRecord(text []byte) (*state.Record, error) {
	var line recordLine
	if err := decodeStrictly(text, &line); err != nil {
		return nil, fmt.Errorf("invalid record: %w", err)
	}
	if line.Namespace == nil || line.Value == nil {
		return nil, errors.New(`a record needs the fields "kind", "namespace", "name" and "value"`)
	}
	record := &state.Record{RecordKey: state.RecordKey{Kind: line.Kind, Namespace: *line.Namespace, Name: line.Name}, Value: *line.Value}
	return record, record.Validate()
}

// dumpRecord calls each with a record as exports have it: without its revision, and not at all if it has a
// secret, like a webhook, is the lease of an add, or is only for content backups.
func dumpRecord(record state.Record, each func(Record) error) error {
	if record.HasSecret || record.Kind == state.ShardLeaseKind || record.Kind == managed.ClosedAccessKind {
		return nil
	}
	if record.Kind == managed.TrafficJournalKind || record.Kind == managed.TrafficKind && record.Namespace == "" {
		return nil // see managed.TrafficKind
	}
	record.Revision = 0
	return each(Record{Stored: &record})
}
