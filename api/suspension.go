package api

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Suspension says since when and why the credentials of a namespace are refused.
type Suspension struct {
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"` // shown to the holders of the namespace's tokens
	// SitesOffline is set if gateways refuse the namespace's sites.
	SitesOffline bool `json:"sites_offline,omitempty" codec:",omitempty"`
}

const maxSuspensionReason = 255

// ValidateSuspensionReason checks the reason for a suspension. Errors have code invalid.
func ValidateSuspensionReason(reason string) error {
	if strings.TrimSpace(reason) == "" || len(reason) > maxSuspensionReason || !utf8.ValidString(reason) ||
		strings.ContainsFunc(reason, unicode.IsControl) {
		return Errorf(CodeInvalid, "a suspension needs a reason, which the customer sees; use 1 to %d bytes of UTF-8 "+
			"without control characters", maxSuspensionReason)
	}
	return nil
}

// Suspended reports whether the namespace's credentials are refused.
func (n Namespace) Suspended() bool { return n.Suspension.Reason != "" }

// CheckActive returns an error with code forbidden if the namespace is suspended. It includes the reason,
// so it is not meant for anonymous callers.
func (n Namespace) CheckActive() error {
	if !n.Suspended() {
		return nil
	}
	return Errorf(CodeForbidden, "namespace %s is suspended: %s; its content is kept; ask an administrator to resume it",
		n.Name, n.Suspension.Reason)
}
