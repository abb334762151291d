package dev

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// smallBlock is a block of 64 bytes.
func smallBlock(key uint64) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, 56, 64), key)
}

// small returns the CID of a smallBlock.
func small(b *testing.B, key uint64) api.Cid {
	digest, err := multihash.Sum(smallBlock(key), multihash.SHA2_256, -1)
	if err != nil {
		b.Error(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// putSmall stores the blocks of b.N keys, unpinned, on the first peer.
func putSmall(b *testing.B) {
	const most = 1000 // per request
	for first := uint64(1); first <= uint64(b.N); first += most {
		body := &bytes.Buffer{}
		form := multipart.NewWriter(body)
		for key := first; key < min(first+most, uint64(b.N)+1); key++ {
			part, err := form.CreateFormFile("file", fmt.Sprint(key))
			if err == nil {
				_, err = part.Write(smallBlock(key))
			}
			if err != nil {
				b.Fatal(err)
			}
		}
		if err := form.Close(); err != nil {
			b.Fatal(err)
		}
		response, err := http.Post("http://127.0.0.1:9095/api/v0/block/put?cid-codec=raw", form.FormDataContentType(), body)
		if err != nil {
			b.Fatal(err)
		}
		answer, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK {
			b.Fatal(response.Status, string(answer), err)
		}
	}
}

// BenchmarkPinSmall has 64 clients pin 64-byte blocks that one of three peers has, and measures the
// time until two peers have pinned all of them.
func BenchmarkPinSmall(b *testing.B) {
	c := startCluster(b, 3)
	putSmall(b)
	b.ResetTimer()
	used := cpuTimer(b)
	pinFrom(b, 64, pinning(b, c, small, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}), func(key uint64) bool { return key <= uint64(b.N) })
	accepted := b.Elapsed()
	waitNone(b, c, api.StatusQuery{Filter: ^(api.StatusPinned | api.StatusRemote)})
	perSecond(b, used())
	b.ReportMetric(float64(b.N)/accepted.Seconds(), "accepted-pins/s")
}
