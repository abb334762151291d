// Package claimrecord stores small records in the pinset, each as a protected claim on an inline CID.
// They are thus replicated, exported, backed up and removed with their namespace like any pin, and need
// no log command of their own. Any caller that can list a namespace's pins can read them,
// so they must hold no secret.
package claimrecord
