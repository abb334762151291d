package announce

import (
	"context"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
)

func TestRoundsLeaveOutIdentityCIDs(t *testing.T) {
	inline, hashed := cid.MustParse("bafyaabakaieac"), cid.MustParse("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	known := make(chan cid.Cid, 2)
	known <- inline
	known <- hashed
	close(known)
	keys, stop := (&Cycle{WithKubo: true}).keys(func(context.Context) (<-chan cid.Cid, error) { return known, nil })
	defer stop()
	round, err := keys(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var got []cid.Cid
	for c := range round {
		got = append(got, c)
	}
	if !slices.Equal(got, []cid.Cid{hashed}) {
		t.Errorf("announced %v", got)
	}
}
