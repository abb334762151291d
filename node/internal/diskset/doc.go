// Package diskset manages the directories that hold a repository's packs: which are known, whether
// each is mounted and responds, and which gets the next pack. A disk that fails is fenced: no call
// reaches it or waits for it until a check finds it working again.
package diskset
