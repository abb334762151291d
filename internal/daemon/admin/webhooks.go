package admin

import (
	"fmt"

	"github.com/holdfast-ipfs/holdfast/state"
)

// omittedWebhooksNote returns a note if an export of a namespace, or of all if it is empty, omits webhooks.
func omittedWebhooksNote(pinset *state.Pinset, namespace string) []string {
	count := 0
	for _, err := range pinset.Webhooks(namespace) {
		if err != nil { // the pins can be exported all the same
			return []string{fmt.Sprintf("an export has no webhooks, and they cannot be read: %q", err)}
		}
		count++
	}
	if count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("an export has no webhooks (%d omitted); "+
		"'cluster-ctl backup run --recipient KEY' saves them", count)}
}
