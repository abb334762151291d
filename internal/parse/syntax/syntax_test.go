package syntax_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func TestSize(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "18446744073709551615": 1<<64 - 1, "500GB": 500e9, " 10 GiB ": 10 << 30, "1.5\u00a0GB": 1.5e9, "8t": 8e12, ".5kB": 500, "5.MB": 5e6,
		"1,5TB": 1.5e12, "1,25 TB": 1.25e12, "0,500TB": 500e9, "1234,500kB": 1234500, "1.500GB": 1.5e9, "1,500": 1500, "1,000,000kB": 1e9, "10,00,000": 1e6,
		"1.000.000": 1e6, "1,234.5kB": 1234500, "1.234,5kB": 1234500, "1 500 GB": 1.5e12, "1'500GB": 1.5e12, "1000.0": 1000, "12 bytes": 12,
	} {
		if got, err := syntax.Size(text); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "GB", ".", "1.5", "1,5", "1.000", "0.0001kB", "1,2,3GB", "1 5GB", "1.2.3", "1,GB", "10XB", "1e9", "99EB", "1,500GB", "5GB 3MB"} {
		if got, err := syntax.Size(text); err == nil {
			t.Errorf("%q was read as %d", text, got)
		}
	}
	var ambiguous *syntax.AmbiguousSizeError
	if _, err := syntax.Size("1,500GB"); !errors.As(err, &ambiguous) || ambiguous.Grouped != 1.5e12 || !strings.Contains(err.Error(), "1500GB or 1.500GB") {
		t.Errorf("1,500GB: %v", err)
	}
}

// A size without a comma means what it means to go-humanize, which prints our sizes.
func FuzzSize(f *testing.F) {
	for _, seed := range []string{"1.5 GB", "1,5TB", "1.000.000", "7", "1 500kB"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := syntax.Size(text)
		if want, other := humanize.ParseBytes(text); err == nil && other == nil && !strings.Contains(text, ",") && float64(got) != float64(want) {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	})
}

func TestDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "-1s": -time.Second, "1h30m": 90 * time.Minute, "30d": 30 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour,
		"1,5h": 90 * time.Minute, "2 weeks": 14 * day, " 1h 30 min ": 90 * time.Minute, "7D": 7 * day,
	} {
		if got, err := syntax.Duration(text); err != nil || got != want {
			t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "10", "d", "1M", "1mo", "1y", "1,500s", "1d2", "-1d", "999999d", "100000d100000d"} {
		if got, err := syntax.Duration(text); err == nil {
			t.Errorf("%q was read as %s", text, got)
		}
	}
}

func FuzzDuration(f *testing.F) {
	for _, seed := range []string{"30d", "1h 30m", "-5s", "15250w"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := syntax.Duration(text)
		if want, other := time.ParseDuration(text); other == nil && (err != nil || got != want) || other != nil && got < 0 {
			t.Errorf("%q: got %s, %v", text, got, err)
		}
	})
}

func TestTime(t *testing.T) {
	for want, texts := range map[string][]string{
		"2030-01-31T00:00:00Z": {"2030-01-31", " 2030/1/31", "20300131", "31.01.2030", "31 Jan 2030", "31-Jan-2030", "January 31, 2030", "1896048000"},
		"2030-01-31T13:00:00Z": {"2030-01-31T13:00:00Z", "2030-01-31t13:00:00z", "2030-01-31 13:00", "2030-01-31T13:00:00.000", "2030-01-31 13:00:00 UTC",
			"2030-01-31T18:30:00+0530", "2030-01-31 08:00:00-05", "2030-01-31 14:00 +01:00", "Jan 31, 2030 1:00 PM"},
	} {
		for _, text := range texts {
			if got, err := syntax.Time(text); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
			}
		}
	}
	for _, text := range []string{"", "01/02/2030", "1-2-30", "2030", "47514", "1896048000000", "2030-02-30", "2030-01-31 25:00", "2030-01-31 12:00 CET", "tomorrow"} {
		if got, err := syntax.Time(text); err == nil {
			t.Errorf("%q was read as %s", text, got)
		}
	}
}

func FuzzTime(f *testing.F) {
	for _, seed := range []string{"2030-01-31", "31.01.2030 12:00+01", "1896048000", "9999-12-31 23:59-01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := syntax.Time(text); err == nil {
			if again, err := syntax.Time(got.Format(time.RFC3339Nano)); err != nil || !again.Equal(got) {
				t.Errorf("%q is %s, which is read as %s, %v", text, got, again, err)
			}
		}
	})
}

func TestTags(t *testing.T) {
	for _, text := range []string{"zone=a,rack=1", "zone:a,rack:1", "zone=a rack=1", "zone: a, rack = 1,", "zone=a;rack:1", "zone=a\nrack=1"} {
		if got, err := syntax.Tags(text); err != nil || !maps.Equal(got, map[string]string{"zone": "a", "rack": "1"}) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
		if got := syntax.TagSelectors(text); !slices.Equal(got, []string{"zone=a", "rack=1"}) {
			t.Errorf("%q selects %q", text, got)
		}
	}
	for text, want := range map[string]string{"k:New York": "New York", "k=a:1": "a:1", "k: a:1": "a:1", "k:a=b": "a=b", "k:see http://a": "see http://a", "k:": ""} {
		if got, err := syntax.Tags(text); err != nil || !maps.Equal(got, map[string]string{"k": want}) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"zone", "=a", "zone=a,zone=b"} {
		if got, err := syntax.Tags(text); err == nil {
			t.Errorf("%q was read as %v", text, got)
		}
	}
}

func FuzzTags(f *testing.F) {
	f.Add("zone=a rack:1;host = b c")
	f.Fuzz(func(t *testing.T, text string) {
		tags, _ := syntax.Tags(text)
		for name, value := range tags {
			if name == "" || strings.ContainsAny(name, ",=:") || strings.Contains(value, ",") {
				t.Errorf("%q has the tag %q with the value %q", text, name, value)
			}
		}
		if len(syntax.TagSelectors(text)) == 0 {
			t.Errorf("%q selects every peer", text)
		}
	})
}

func TestDuplicateKey(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":1,"b":{"a":2},"c":[{"a":1},{"a":"\":{"}]}`: "", `{"m":{"a":1,"A":2}}`: "",
		`{"a":1,"b":2,"a":3}`: "a 13", `{"a":1,"A":2}`: "a 7", `{"m":{"a":1,"\u0061":2}}`: "a 12",
	} {
		got := ""
		if name, offset, found := syntax.DuplicateKey([]byte(text)); found {
			got = fmt.Sprint(name, " ", offset)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// JSON that was encoded from maps has no duplicate below its outermost object.
func FuzzDuplicateKey(f *testing.F) {
	f.Add([]byte(`{"a":{"b":1,"b":2},"c":["\\",":"]}`))
	f.Add([]byte(`}:"\`))
	f.Fuzz(func(t *testing.T, data []byte) {
		syntax.DuplicateKey(data)
		var value any
		if json.Unmarshal(data, &value) != nil {
			return
		}
		encoded, err := json.Marshal(map[string]any{"value": value})
		if name, _, found := syntax.DuplicateKey(encoded); err != nil || found {
			t.Errorf("%s: %q, %v", encoded, name, err)
		}
	})
}
