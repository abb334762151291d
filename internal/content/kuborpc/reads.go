package kuborpc

// ReadsContent reports whether denylists apply to a command.
func ReadsContent(command string) bool { return contentReaders[command] }

var contentReaders = map[string]bool{
	"block/get": true, "block/stat": true, "cat": true, "dag/export": true, "dag/get": true, "dag/resolve": true, "dag/stat": true,
	"files/cp": true, "files/ls": true, "files/read": true, "files/stat": true,
	"get": true, "ls": true, "name/resolve": true, "object/diff": true, "refs": true, "resolve": true,
	"object/patch/add-link": true, "object/patch/rm-link": true, // they copy a block's data to another CID
	"provide/once": true, "routing/provide": true, // they announce it
}

// Downloads reports whether the response of a command is content, which is billed as traffic.
func Downloads(command string) bool {
	switch command {
	case "block/get", "cat", "dag/export", "dag/get", "files/read", "get":
		return true
	}
	return false
}
