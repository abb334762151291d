package backup_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// Release 0.4 counts every key, and refuses an entire export for one pin over the limits.
func TestExportStaysWithinTheMetadataLimitsOfEarlierReleases(t *testing.T) {
	c, at := api.NewCid(cid.MustParse("bafkqaaa")), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	long, many := map[string]string{"k": strings.Repeat("x", api.MaxMetadataBytes-1)}, map[string]string{}
	for i := range api.MaxMetadataKeys {
		many[fmt.Sprint(i)] = ""
	}
	for _, metadata := range []map[string]string{long, many} {
		metadata["holdfast-sync-time"] = "2030-01-01T00:00:00.123456Z"
		options := api.PinOptions{Mode: api.ModeRecursive, Metadata: metadata}
		claim := func(namespace, key string) api.Claim {
			return api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: c, Key: key}, Created: at, Options: options}
		}
		for name, claims := range map[string][]api.Claim{
			"a plain pin": nil,
			"one version": {claim("default", "0123456789abcdef")},
			"several": {claim("default", "0123456789abcdef"), claim("default", "1123456789abcdef"), claim("acme", "0123456789abcdef"),
				trash.Hide(claim("acme", "2123456789abcdef"), at, at.Add(time.Hour), "")},
		} {
			var file bytes.Buffer
			w, keys := backup.NewWriter(&file), len(metadata)
			err := errors.Join(w.WriteRecord(backup.Record{Pin: api.Pin{Cid: c, Type: api.TypeData, MaxDepth: -1, PinOptions: options}, Claims: claims}), w.End())
			if err != nil || len(metadata) != keys || !withinPlainLimits(t, file.Bytes()) {
				t.Errorf("%s: the export exceeds the limits, or the pin was modified: %v", name, err)
			}
			summary, err := backup.Read(&file, backup.Rules{}, func(e backup.Entry) error {
				if !maps.Equal(e.Pin.Metadata, metadata) || e.Claim != nil && !maps.Equal(e.Claim.Options.Metadata, metadata) {
					t.Errorf("%s: line %d has lost metadata", name, e.Line)
				}
				return nil
			})
			if err != nil || int(summary.Pins) != max(len(claims), 1) || len(summary.Warnings) > 0 {
				t.Errorf("%s: %+v, %v", name, summary, err)
			}
		}
	}
}

func withinPlainLimits(t *testing.T, export []byte) bool {
	type options struct{ Metadata map[string]string }
	for text := range bytes.Lines(export) {
		var line struct {
			options
			Claims []struct{ Options options }
		}
		if err := json.Unmarshal(text, &line); err != nil {
			t.Fatal(err)
		}
		all := []options{line.options}
		for _, claim := range line.Claims {
			all = append(all, claim.Options)
		}
		for _, o := range all {
			size := 0
			for key, value := range o.Metadata {
				size += len(key) + len(value)
			}
			if size > api.MaxMetadataBytes || len(o.Metadata) > api.MaxMetadataKeys {
				return false
			}
		}
	}
	return true
}
