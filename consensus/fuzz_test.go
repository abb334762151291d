package consensus

import (
	"encoding/hex"
	"fmt"
	"testing"
)

// FuzzEntry checks that any entry that decodes also survives a round trip.
func FuzzEntry(f *testing.F) {
	for _, seed := range []string{"", "0100", "010100", "010203616263017a", "0200", "01ff", "01ffffffffffffffffff01", "010180808000", "0101ffffffff0f"} {
		data, err := hex.DecodeString(seed)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		commands, err := decodeEntry(data)
		if err != nil {
			return
		}
		size := 0
		for _, command := range commands {
			size += len(command)
		}
		if size > len(data) || len(commands) > len(data) {
			t.Fatalf("%d bytes hold %d commands of %d bytes", len(data), len(commands), size)
		}
		again, err := decodeEntry(encodeEntry(commands))
		if err != nil || fmt.Sprint(again) != fmt.Sprint(commands) {
			t.Errorf("%x became %v and then %v, %v", data, commands, again, err)
		}
	})
}
