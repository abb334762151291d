package kuborpc

// Limits on request bodies. Kubo reads most bodies into memory in full.
const (
	maxBody = 16 << 20
	maxList = 64 << 20 // about a million CIDs, one per line
)

// MaxBody returns the largest request body that the command accepts, in bytes. It returns false
// for commands that store their body block by block: only free space limits those.
func (c Call) MaxBody() (int64, bool) {
	switch c.Name {
	case "add", "block/put", "dag/import", "dag/put", "files/write":
		return 0, false
	case "cid/base32", "cid/format", "pin/add", "pin/rm", "provide/once":
		return maxList, true
	}
	return maxBody, true
}

// Output describes how a client consumes a command's response, which determines how to report an
// error after the first output.
type Output int

// The kinds of output.
const (
	// Stream is data that the client reads as it arrives.
	Stream Output = iota
	// Result is data that the client uses only when the command has ended.
	Result
	// Progress is a running report that describes its own failures. It holds no data that a
	// client could mistake for complete.
	Progress
)

// Output returns the kind of the command's output.
func (c Call) Output() Output {
	switch c.Name {
	case "block/get", "block/put", "cat", "cid/base32", "cid/format", "dag/export", "dag/get", "dag/import", "dag/put",
		"files/read", "files/rm", "get":
		return Result
	case "dht/query", "ping", "repo/verify", "routing/findpeer", "routing/findprovs", "routing/provide":
		return Progress
	}
	return Stream
}
