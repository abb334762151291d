package fdlimit

import (
	"strings"
	"testing"
)

// The budget fits into any limit.
func TestDivide(t *testing.T) {
	for _, total := range []int{minDescriptors, 300, 1024, 4096, 65536, 1 << 20} {
		d, err := divide(total)
		if err != nil {
			t.Fatal(err)
		}
		sum := fixedDescriptors + 4*d.PerAPI + d.Cluster + d.IPFS
		if !d.Scarce {
			sum += storeDescriptors
		}
		if sum > total || d.PerAPI < 8 || d.Cluster < 16 || d.IPFS < 32 || d.Scarce != (total < 4096) {
			t.Errorf("%d: %+v, together %d", total, d, sum)
		}
	}
	if _, err := divide(minDescriptors - 1); err == nil || !strings.Contains(err.Error(), "LimitNOFILE") {
		t.Error(err)
	}
}
