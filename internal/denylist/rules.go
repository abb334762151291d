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

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"gopkg.in/yaml.v3"
)

// rules are what the lines of all files say together. Of those that match, the last
// one counts.
type rules struct {
	plain  map[string][]rule             // by subject
	hashed map[uint64]map[string]verdict // by hash function and multihash of what they are about
	lines  int                           // read so far
	files  []begin
	empty  map[string]bool // multihashes of nothing, which half of all DAGs have
}

// verdict is what a line says, and where it stands among the lines of all files.
type verdict struct {
	line   int32 // from 1; 0: there is none
	status int16 // of the answer
	allow  bool
}

// rule is about a path beneath a subject, without slashes at its ends.
type rule struct {
	verdict
	path   string
	prefix bool // also about all paths that begin so
}

// begin is the last line before a file.
type begin struct {
	file string
	line int
}

func newRules() *rules {
	r := &rules{plain: map[string][]rule{}, hashed: map[uint64]map[string]verdict{}, empty: map[string]bool{}}
	// A raw block, a folder, a file, a map in CBOR and one in JSON.
	for _, content := range []string{"", "\x0a\x02\x08\x01", "\x0a\x04\x08\x02\x18\x00", "\xa0", "{}"} {
		for _, function := range []uint64{multihash.IDENTITY, multihash.SHA2_256} {
			if hash, err := multihash.Sum([]byte(content), function, -1); err == nil {
				r.empty[string(hash)] = true
			}
		}
	}
	return r
}

// header is what stands before "---". What it has besides is for people.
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

// add reads a file behind those before. Lines that are none are left out and named.
func (r *rules) add(file string, data []byte) (problems []error, err error) {
	r.files = append(r.files, begin{file, r.lines})
	text, head := strings.TrimPrefix(string(data), "\ufeff"), header{} // the mark that some editors put before a text
	skipped := 0
	if before, after, found := cutHeader(text); found {
		if err := yaml.Unmarshal([]byte(before), &head); err != nil {
			return nil, fmt.Errorf("%s: what stands before --- is no YAML: %w", file, err)
		}
		if head.Version > 1 {
			return nil, fmt.Errorf("%s has version %d of the format; this program knows version 1", file, head.Version)
		}
		text, skipped = after, strings.Count(before, "\n")+1
	}
	r.lines += skipped
	common := statusOf(head.Hints.Status, http.StatusGone)
	for line := range strings.Lines(text) {
		r.lines++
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
		if err := r.addItem(fields[0], v); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", r.where(v), err))
		}
	}
	return problems, nil
}

// cutHeader finds the line that ends the header, if there is one.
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

// statusOf is the status that a hint asks for; only those of refusals make sense.
func statusOf(hint string, otherwise int16) int16 {
	if n, err := strconv.Atoi(hint); err == nil && n >= http.StatusBadRequest && n < http.StatusInternalServerError {
		return int16(n)
	}
	return otherwise
}

// addItem takes in what a line is about.
func (r *rules) addItem(item string, v verdict) error {
	if strings.ContainsAny(item[:1], "!+-") {
		v.allow, item = true, item[1:]
	}
	if digest, ok := strings.CutPrefix(item, "//"); ok {
		return r.addHashed(digest, v)
	}
	space, rest, _ := strings.Cut(strings.TrimPrefix(item, "/"), "/")
	name, path, _ := strings.Cut(rest, "/")
	key := anySubject
	switch namespace := space == "ipfs" || space == "ipld" || space == "ipns"; {
	case strings.HasPrefix(item, "/") && namespace && name != "":
		s, err := subjectOf(space, name)
		if err != nil {
			return fmt.Errorf("%q is left out: %w", item, err)
		}
		key = s.key()
	case strings.HasPrefix(item, "/") && !namespace && strings.HasSuffix(item, "*"):
		path = item // not in the specification, but Kubo blocks such a prefix below every root
	default:
		return fmt.Errorf("%q is left out: /ipfs/CID, /ipns/NAME, paths beneath them or //HASH are known", item)
	}
	path, prefix := strings.CutSuffix(path, "*")
	path, err := url.PathUnescape(path)
	if err != nil {
		return fmt.Errorf("%q is left out: %w", item, err)
	}
	r.plain[key] = append(r.plain[key], rule{verdict: v, path: strings.Trim(path, "/"), prefix: prefix})
	return nil
}

// addHashed takes in the hash of what nobody shall read in the list: a multihash, or
// SHA-256 as hexadecimal digits. What can be both is taken as both.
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
		return fmt.Errorf("%q is left out: a multihash in base58, or SHA-256 in 64 hexadecimal digits, is expected behind //", text)
	}
	return nil
}

// where says which line of which file a verdict is.
func (r *rules) where(v verdict) string {
	next := sort.Search(len(r.files), func(i int) bool { return r.files[i].line >= int(v.line) })
	if next == 0 {
		return "nowhere"
	}
	in := r.files[next-1]
	return fmt.Sprintf("%s:%d", in.file, int(v.line)-in.line)
}

// find returns the verdict on a path below a subject. Denying a subject denies the paths
// below it, but allowing it does not allow them. Lists that name an empty file or directory
// do so by mistake.
func (r *rules) find(s subject, path string) verdict {
	if r.empty[string(s.hash)] {
		return verdict{}
	}
	found := r.last(s, path)
	if path != "" {
		if root := r.last(s, ""); !root.allow && root.line > found.line {
			return root
		}
	}
	return found
}

// last returns the verdict of the last rule that matches exactly this path.
func (r *rules) last(s subject, path string) verdict {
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
			if rule.path == path || rule.prefix && strings.HasPrefix(path, rule.path) {
				consider(rule.verdict)
			}
		}
	}
	if len(r.hashed) == 0 {
		return found
	}
	for _, text := range s.hashedAs(path) {
		for function, digests := range r.hashed {
			if sum, err := multihash.Sum([]byte(text), function, -1); err == nil {
				consider(digests[string(sum)])
			}
		}
	}
	return found
}

// subject is what a path begins with: a multihash, whatever CID it came in, or the
// name of a domain.
type subject struct {
	space string // ipfs or ipns
	hash  multihash.Multihash
	codec uint64 // of the CID
	name  string // of a domain, if there is no hash
}

// anySubject is the key of the rules that apply to the paths below every subject.
const anySubject = ""

// key is what plain rules are found by.
func (s subject) key() string { return s.space + "/" + cmp.Or(string(s.hash), s.name) }

func subjectOf(space, name string) (subject, error) {
	if space == "ipld" {
		space = "ipfs"
	}
	if c, err := cid.Decode(name); err == nil {
		return subject{space: space, hash: c.Hash(), codec: c.Prefix().Codec}, nil
	}
	if hash, err := multihash.FromB58String(name); err == nil { // a key as peers are named
		return subject{space: space, hash: hash, codec: cid.Libp2pKey}, nil
	}
	if space == "ipfs" {
		return subject{}, errors.New("its CID is none")
	}
	return subject{space: space, name: domainOf(name)}, nil
}

// domainOf is a domain as lists name it. One without a dot was written as a single
// label, as subdomains have it: there "-" is a dot, and "--" a hyphen.
func domainOf(name string) string {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if strings.Contains(name, ".") {
		return name
	}
	return strings.NewReplacer("--", "-", "-", ".").Replace(name)
}

// hashedAs are the texts whose hash stands for a path in a list: the multihash with
// the path, and in old lists the CID with the path. The latter has a codec, which
// whoever asks can choose, so each that a file's root may have is tried.
func (s subject) hashedAs(path string) []string {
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
