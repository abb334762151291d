// Package records stores small typed values in the replicated table of records. Declaring a Kind is all
// that a new type needs: its records are then hashed, checked, audited, exported, restored and removed
// with their namespace. A record that has a secret is never exported.
//
// Before command version 11, follows and publications are stored as claims. A Store reads both forms,
// and writes the one that the cluster's version allows.
package records
