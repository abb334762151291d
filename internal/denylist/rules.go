package denylist

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/text/unicode/norm"
	"gopkg.in/yaml.v3"
)

// rules holds the rules of all files. The last matching rule wins.
type rules struct {
	plain    map[string][]rule             // unhashed rules, by subject.key
	hashed   map[uint64]map[string]verdict // double-hashed rules, by hash function and digest
	lines    int                           // lines read so far, over all files
	files    []fileStart
	problems []error         // the first maxReportedLines faulty lines
	faulty   int             // number of faulty lines
	unread   []error         // files that may be meant as lists
	empty    map[string]bool // multihashes of empty blocks, which many DAGs share
}

// verdict is the effect of a rule and its position among the lines of all files.
type verdict struct {
	line   int32 // from 1; 0 means no rule
	status int16 // HTTP status
	allow  bool
}

// rule matches a path below a CID or IPNS name (see subject). The path has no leading or trailing slash.
type rule struct {
	verdict
	path   string
	prefix bool // also matches paths with this prefix
}

// fileStart records how many lines of earlier files precede a file, to map a rule back to its file and
// line.
type fileStart struct {
	file string
	line int
}

func newRules() *rules {
	r := &rules{plain: map[string][]rule{}, hashed: map[uint64]map[string]verdict{}, empty: map[string]bool{}}
	// The empty raw block, directory, file, CBOR map and JSON map.
	for _, content := range []string{"", "\x0a\x02\x08\x01", "\x0a\x04\x08\x02\x18\x00", "\xa0", "{}"} {
		for _, function := range []uint64{multihash.IDENTITY, multihash.SHA2_256} {
			if hash, err := multihash.Sum([]byte(content), function, -1); err == nil {
				r.empty[string(hash)] = true
			}
		}
	}
	return r
}

// header is the YAML before "---". Other fields are ignored.
type header struct {
	Version int
	Hints   struct {
		Status string `yaml:"gateway_status"`
	}
}

const (
	maxHeader     = 1 << 20 // bytes
	separatorLine = "---"
	statusHint    = "gateway_status"
)

// add appends the rules of a file. It skips invalid lines and returns them as problems.
func (r *rules) add(file string, data []byte) (problems []error, err error) {
	r.files = append(r.files, fileStart{file, r.lines})
	text, head := strings.TrimPrefix(string(data), "\ufeff"), header{} // byte order mark
	skipped := 0
	if before, after, found := cutHeader(text); found {
		if err := yaml.Unmarshal([]byte(strings.ToValidUTF8(before, "_")), &head); err != nil { // the fields that matter are ASCII
			return nil, fmt.Errorf("%s: the header before --- is not valid YAML: %w", file, err)
		}
		if head.Version > 1 {
			return nil, fmt.Errorf("%s has denylist format version %d; only version 1 is supported", file, head.Version)
		}
		text, skipped = after, strings.Count(before, "\n")+1
	}
	r.lines += skipped
	common := statusOf(head.Hints.Status, http.StatusGone)
	for line := range strings.Lines(text) {
		r.lines++
		line = strings.TrimPrefix(line, "\ufeff") // of a concatenated file
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		v := verdict{line: int32(r.lines), status: common}
		for _, hint := range fields[1:] {
			// The specification separates key and value with a colon, Kubo with an equals sign.
			if at := strings.IndexAny(hint, ":="); at >= 0 && hint[:at] == statusHint {
				v.status = statusOf(hint[at+1:], v.status)
			}
		}
		if err := r.addLine(line, fields, v); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", r.where(v), err))
		}
	}
	return problems, nil
}

// cutHeader splits text at the line that ends the header, if there is one.
func cutHeader(text string) (before, after string, found bool) {
	at := 0
	for line := range strings.Lines(text) {
		if at > maxHeader {
			break
		}
		if strings.TrimSpace(line) == separatorLine {
			return text[:at], text[at+len(line):], true
		}
		at += len(line)
	}
	return "", text, false
}

// statusOf parses the HTTP status in a gateway_status hint, or returns otherwise if it is not a 4xx code.
func statusOf(hint string, otherwise int16) int16 {
	if n, err := strconv.Atoi(hint); err == nil && n >= http.StatusBadRequest && n < http.StatusInternalServerError {
		return int16(n)
	}
	return otherwise
}

// addLine adds the rule in the fields of a line. It fails if the rule is invalid, or probably matches
// another path than its author meant. A path with spaces is denied both as typed and, as the
// specification reads it, up to the first space.
func (r *rules) addLine(line string, fields []string, v verdict) error {
	item := fields[0]
	if err := r.addItem(item, v); err != nil {
		return err
	}
	line = strings.TrimSpace(line)
	typed, end := item, len(item)
	for _, field := range fields[1:] {
		if field == "#" {
			break
		}
		end += strings.Index(line[end:], field) + len(field)
		if at := strings.IndexAny(field, ":="); at <= 0 || at == len(field)-1 { // not a hint
			typed = line[:end]
		}
	}
	switch {
	case typed != item:
		if item[0] == '/' {
			_ = r.addItem(typed, v) // invalid unless the space is in a path
		}
		return fmt.Errorf("a space ends the rule at %.200q; write a space in a path as %%20, and begin a comment with \"# \"", item)
	case strings.ContainsRune(item, utf8.RuneError): // also matches invalid UTF-8
		return fmt.Errorf("the rule %.200q was not saved as UTF-8, so it may name another path; check it, and save the file as UTF-8", item)
	case strings.Contains(item, "?"):
		return fmt.Errorf("the rule %.200q matches only a file with ? in its name; remove the query, or write %%3F", item)
	}
	return nil
}

// addItem adds one rule.
func (r *rules) addItem(item string, v verdict) error {
	if strings.ContainsAny(item[:1], "!+-") {
		v.allow, item = true, item[1:]
	}
	if digest, ok := strings.CutPrefix(item, "//"); ok {
		return r.addHashed(digest, v)
	}
	space, rest, _ := strings.Cut(strings.TrimPrefix(item, "/"), "/")
	name, path, _ := strings.Cut(rest, "/")
	key, domain := anySubject, ""
	switch namespace := space == "ipfs" || space == "ipld" || space == "ipns"; {
	case strings.HasPrefix(item, "/") && namespace && name != "":
		s, err := subjectOf(space, name)
		if err != nil {
			return fmt.Errorf("invalid rule %q: %w", item, err)
		}
		key, domain = s.key(), s.name
	case strings.HasPrefix(item, "/") && !namespace && strings.HasSuffix(item, "*"):
		path = item // not in the specification, but Kubo blocks such a prefix below every root
	default:
		return fmt.Errorf("invalid rule %q: expected /ipfs/CID, /ipns/NAME, a path below one of them, or //HASH", item)
	}
	path, prefix := strings.CutSuffix(path, "*")
	path, err := url.PathUnescape(path)
	if err != nil {
		return fmt.Errorf("invalid rule %q: %w", item, err)
	}
	path = strings.Trim(path, "/")
	r.plain[key] = append(r.plain[key], rule{verdict: v, path: path, prefix: prefix})
	if other := norm.NFC.String(path); other != path && !v.allow {
		r.plain[key] = append(r.plain[key], rule{verdict: v, path: other, prefix: prefix})
	}
	if strings.ContainsFunc(domain, func(c rune) bool { return c >= utf8.RuneSelf }) {
		return fmt.Errorf("the domain in %.200q is not ASCII; write it as browsers send it, in its xn-- form", item)
	}
	return nil
}

// addHashed adds a double-hashed rule, which does not reveal what it blocks. text is a base58
// multihash or a hex SHA-256 digest; if it parses as both, both are added.
func (r *rules) addHashed(text string, v verdict) error {
	known := false
	keep := func(function uint64, digest multihash.Multihash) {
		known = true
		if r.hashed[function] == nil {
			r.hashed[function] = map[string]verdict{}
		}
		r.hashed[function][string(digest)] = v
	}
	if digest, err := multihash.FromB58String(text); err == nil {
		if parts, err := multihash.Decode(digest); err == nil && parts.Code != multihash.IDENTITY {
			if _, err := multihash.Sum(nil, parts.Code, parts.Length); err == nil {
				keep(parts.Code, digest)
			}
		}
	}
	if sum, err := hex.DecodeString(text); err == nil && len(sum) == 32 {
		if digest, err := multihash.Encode(sum, multihash.SHA2_256); err == nil {
			keep(multihash.SHA2_256, digest)
		}
	}
	if !known {
		return fmt.Errorf("invalid rule %q: expected a base58 multihash or a SHA-256 digest in 64 hex digits after //", text)
	}
	return nil
}

// where returns the position of the rule behind a verdict, as file:line.
func (r *rules) where(v verdict) string {
	next := sort.Search(len(r.files), func(i int) bool { return r.files[i].line >= int(v.line) })
	if next == 0 {
		return "nowhere"
	}
	in := r.files[next-1]
	return fmt.Sprintf("%s:%d", in.file, int(v.line)-in.line)
}

// find returns the verdict for a path below a subject. Denying a subject denies the paths below it,
// but allowing it does not allow them. Empty files and directories are never denied, because lists
// name them only by mistake.
func (r *rules) find(s subject, path string) verdict {
	if r.empty[string(s.hash)] {
		return verdict{}
	}
	found := r.lastMatch(s, path, true)
	if path != "" {
		// Accents have two encodings that look alike. Only denials apply to both, since they can name different files.
		nfc := norm.NFC.String(path)
		for _, form := range []string{nfc, norm.NFD.String(nfc)} {
			if form == path {
				continue
			}
			if v := r.lastMatch(s, form, form == nfc); !v.allow && v.line > found.line {
				found = v
			}
		}
		if root := r.lastMatch(s, "", true); !root.allow && root.line > found.line {
			return root
		}
	}
	return found
}

// findBelow returns a denied path below dir and its verdict, or no verdict. It sees only the rules that
// name the subject: a double-hashed rule does not reveal its path.
func (r *rules) findBelow(s subject, dir string) (string, verdict) {
	nfc := norm.NFC.String(dir)
	for _, rule := range r.plain[s.key()] {
		path := rule.path
		if rule.prefix && (strings.HasPrefix(dir, path) || strings.HasPrefix(nfc, path)) {
			path = strings.TrimPrefix(dir+"/*", "/")
		} else if rule.prefix {
			path += "*"
		}
		if !rule.allow && (dir == "" || strings.HasPrefix(path, dir+"/") || strings.HasPrefix(path, nfc+"/")) {
			if v := r.find(s, path); v.line != 0 && !v.allow {
				return path, v
			}
		}
	}
	return "", verdict{}
}

// lastMatch returns the verdict of the last rule that matches this path itself. Prefix rules can be left out,
// because a path in NFD also begins with its letters without their last accent.
func (r *rules) lastMatch(s subject, path string, prefixes bool) verdict {
	found := verdict{}
	consider := func(v verdict) {
		if v.line > found.line {
			found = v
		}
	}
	keys := []string{s.key(), anySubject}
	if path == "" {
		keys = keys[:1]
	}
	for _, key := range keys {
		for _, rule := range r.plain[key] {
			if rule.path == path || prefixes && rule.prefix && strings.HasPrefix(path, rule.path) {
				consider(rule.verdict)
			}
		}
	}
	if len(r.hashed) == 0 {
		return found
	}
	for _, text := range s.hashInputs(path) {
		for function, digests := range r.hashed {
			if sum, err := multihash.Sum([]byte(text), function, -1); err == nil {
				consider(digests[string(sum)])
			}
		}
	}
	return found
}

// subject is the root of a path: a multihash, regardless of CID version and codec, or a domain.
type subject struct {
	space string // ipfs or ipns
	hash  multihash.Multihash
	codec uint64 // of the CID
	name  string // domain name, if hash is nil
}

// anySubject is the key in rules.plain of the rules that apply to paths below every CID and name.
const anySubject = ""

// key returns the subject's key in rules.plain.
func (s subject) key() string { return s.space + "/" + cmp.Or(string(s.hash), s.name) }

func subjectOf(space, name string) (subject, error) {
	if space == "ipld" {
		space = "ipfs"
	}
	if c, err := cid.Decode(name); err == nil {
		return subject{space: space, hash: c.Hash(), codec: c.Prefix().Codec}, nil
	}
	if hash, err := multihash.FromB58String(name); err == nil { // a key written as a peer ID
		return subject{space: space, hash: hash, codec: cid.Libp2pKey}, nil
	}
	if space == "ipfs" {
		return subject{}, errors.New("invalid CID")
	}
	return subject{space: space, name: domainOf(name)}, nil
}

// domainOf normalizes a domain name. A name without dots is an inlined DNSLink label, in which "-"
// is a dot and "--" a hyphen.
func domainOf(name string) string {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if strings.Contains(name, ".") {
		return name
	}
	return strings.NewReplacer("--", "-", "-", ".").Replace(name)
}

// hashInputs returns the strings whose hashes represent a path in double-hashed rules: the
// multihash with the path, and in legacy lists the CID with the path. A client can choose the CID's
// codec, so every codec that a root may have is tried.
func (s subject) hashInputs(path string) []string {
	if s.hash == nil {
		return []string{strings.TrimSuffix("/ipns/"+s.name+"/"+path, "/"), s.name + "/" + path}
	}
	texts := []string{strings.TrimSuffix(s.hash.B58String()+"/"+path, "/")}
	codecs := []uint64{s.codec, cid.DagProtobuf, cid.Raw, cid.Libp2pKey}
	slices.Sort(codecs)
	for _, codec := range slices.Compact(codecs) {
		texts = append(texts, cid.NewCidV1(codec, s.hash).String()+"/"+path)
	}
	return texts
}
