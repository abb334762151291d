//go:build !linux

package filetree

func writableDescriptors() map[string][]string { return nil }
