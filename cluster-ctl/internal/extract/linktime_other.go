//go:build !unix

package extract

import (
	"os"
	"time"
)

// setLinkTime does nothing: package os can only set the time of a symlink's target.
func setLinkTime(*os.Root, string, time.Time) {}
