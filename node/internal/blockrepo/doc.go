// Package blockrepo is where the blocks of a node lie: it tells damage from data, and a full disk from a broken one.
package blockrepo
