package api

import (
	"strconv"
	"strings"
)

// PinMode is how much of a DAG a pin covers: recursive (all of it), direct (the root block), or
// recursive-N (the root and N levels below it). The root's children are level 1. A block reachable
// by several paths has the level of the shortest.
type PinMode string

// The modes for an entire DAG and for its root block. ModeOfDepth returns the depth-limited modes.
const (
	ModeRecursive PinMode = "recursive"
	ModeDirect    PinMode = "direct"
)

// MaxPinDepth is the maximum depth of a depth-limited pin. A traversal may visit a block once per level.
const MaxPinDepth = 64

// depthModePrefix is the prefix of depth-limited modes.
const depthModePrefix = string(ModeRecursive) + "-"

// ParsePinMode parses a mode. The empty string means recursive. Errors have code invalid.
func ParsePinMode(text string) (PinMode, error) {
	switch PinMode(text) {
	case "", ModeRecursive:
		return ModeRecursive, nil
	case ModeDirect:
		return ModeDirect, nil
	}
	if mode, err := ModeOfDepth(PinMode(text).MaxDepth()); err == nil && string(mode) == text {
		return mode, nil
	}
	return "", Errorf(CodeInvalid, "unknown pin mode %q; use recursive, direct, or recursive-N to pin N levels below the root (at most %d)",
		text, MaxPinDepth)
}

// ModeOfDepth returns the mode that covers depth levels below the root: direct for 0 and recursive
// for -1. Other depths must be between 1 and MaxPinDepth.
func ModeOfDepth(depth int) (PinMode, error) {
	switch {
	case depth == -1:
		return ModeRecursive, nil
	case depth == 0:
		return ModeDirect, nil
	case depth > 0 && depth <= MaxPinDepth:
		return PinMode(depthModePrefix + strconv.Itoa(depth)), nil
	}
	return "", Errorf(CodeInvalid, "invalid depth %d; use -1 for the entire DAG, 0 for the root block only, or a number of levels up to %d",
		depth, MaxPinDepth)
}

// MaxDepth returns the number of levels below the root that m covers: -1 for the entire DAG and 0
// for the root block, as in IPFS Cluster's JSON.
func (m PinMode) MaxDepth() int {
	switch m {
	case "", ModeRecursive:
		return -1
	case ModeDirect:
		return 0
	}
	if levels, ok := strings.CutPrefix(string(m), depthModePrefix); ok {
		if depth, err := strconv.Atoi(levels); err == nil && depth > 0 {
			return depth
		}
	}
	return -1
}

// withDepth combines a mode and a depth. IPFS Cluster clients express a depth-limited pin as
// recursive plus a depth.
func (m PinMode) withDepth(depth int) (PinMode, error) {
	mode, err := ModeOfDepth(depth)
	if err == nil && m != "" && m != ModeRecursive && m != mode {
		return "", Errorf(CodeInvalid, "mode %s conflicts with depth %d, which means %s; specify only one of them", m, depth, mode)
	}
	return mode, err
}

// Covers reports whether m includes at least as much of a DAG as other.
func (m PinMode) Covers(other PinMode) bool {
	has, wants := m.MaxDepth(), other.MaxDepth()
	return has < 0 || wants >= 0 && has >= wants
}
