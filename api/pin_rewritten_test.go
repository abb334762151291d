package api

import "testing"

func TestPinWithRewrittenNumbers(t *testing.T) {
	for text, want := range map[string]int{`-1.0`: -1, `"0"`: 0, `""`: -1, `null`: -1} {
		var pin Pin
		err := pin.UnmarshalJSON([]byte(`{"cid":"bafkqaaa","shard_size":100.0,"max_depth":` + text + `}`))
		if err != nil || pin.MaxDepth != want || pin.ShardSize != 100 {
			t.Errorf("max_depth %s: %+v, %v", text, pin, err)
		}
	}
}
