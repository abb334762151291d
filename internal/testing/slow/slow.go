package slow

import (
	"os"
	"testing"
)

// Enabled reports whether the slow suite was requested with SLOW=1.
func Enabled() bool { return os.Getenv("SLOW") == "1" }

// Test skips the calling test unless the slow suite was requested.
func Test(t testing.TB) {
	t.Helper()
	if !Enabled() {
		t.Skip("slow test; set SLOW=1 to run it")
	}
}
