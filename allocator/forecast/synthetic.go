package forecast

import (
	"encoding/binary"
	"math"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// Synthetic pin sizes follow a truncated log-normal distribution, like real ones. One pin in a
// hundred exceeds 15 times the mean, and the largest are 140 times the mean.
const (
	sizeSigma = 2    // standard deviation of the logarithm
	maxSize   = 1000 // as a multiple of the median
	meanSize  = 7.126022049438604
)

// MadeUp returns count synthetic pins of roughly mean bytes on average. The same seed gives the same pins.
func MadeUp(count int, mean, seed uint64) Pins {
	return Pins{Count: count, At: func(i int) Pin {
		r := random(mix(seed) + uint64(i)*8)
		normal := math.Sqrt(-2*math.Log(r.float(0))) * math.Cos(2*math.Pi*r.float(1)) // Box-Muller transform
		size := min(math.Exp(sizeSigma*normal), maxSize) / meanSize * float64(mean)
		var digest [32]byte
		for part := range 4 {
			binary.BigEndian.PutUint64(digest[part*8:], r.bits(2+part))
		}
		hash, err := multihash.Encode(digest[:], multihash.SHA2_256)
		if err != nil {
			return Pin{} // unreachable: the length matches the hash function
		}
		return Pin{Cid: cid.NewCidV1(cid.Raw, hash), Bytes: uint64(size)}
	}}
}

// random is a position in a counter-based pseudorandom sequence.
type random uint64

func (r random) bits(n int) uint64 { return mix(uint64(r) + uint64(n)) }

// float returns a number in (0,1).
func (r random) float(n int) float64 { return (float64(r.bits(n)>>11) + 0.5) / (1 << 53) }

// mix is SplitMix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
