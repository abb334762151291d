// Package refdoc generates reference pages from the code, and lets tests check that they are current.
package refdoc
