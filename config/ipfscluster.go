package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
)

// TakenOver is the result of translating the settings of an IPFS Cluster peer.
type TakenOver struct {
	Settings map[string]any // non-default values for service.json, by dotted key
	Notes    []string       // settings that were dropped or behave differently
}

// FromIPFSCluster translates the settings of an IPFS Cluster 1.1 peer: the service.json in dir, and
// the environment variables that override it. It does not modify dir.
func FromIPFSCluster(dir string, environment func(string) (string, bool)) (TakenOver, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return TakenOver{}, err
	}
	path := filepath.Join(dir, "service.json")
	data, err := os.ReadFile(path)
	if err != nil {
		return TakenOver{}, fmt.Errorf("read IPFS Cluster settings: %w", err)
	}
	var file map[string]json.RawMessage
	if err := json.Unmarshal([]byte(withoutBOM(string(data))), &file); err != nil {
		return TakenOver{}, fmt.Errorf("%s: expected a JSON object: %w", path, err)
	}
	if source, ok := file["source"]; ok {
		return TakenOver{}, fmt.Errorf("%s: the settings are loaded from %s; "+
			"save them as service.json in a copy of the directory, and use that copy", path, source)
	}
	if _, ok := file["cluster"]; !ok {
		return TakenOver{}, fmt.Errorf(`%s: no "cluster" section, so this is not an IPFS Cluster configuration`, path)
	}
	t := migration{dir: dir, config: New(), values: map[string]json.RawMessage{}, keys: map[string]fileKey{}, set: map[string]bool{}}
	t.collect("cluster", "CLUSTER", file["cluster"])
	groups := []string{"consensus", "api", "ipfs_connector", "pin_tracker", "monitor", "allocator", "informer", "observations", "datastore"}
	for _, group := range groups {
		var sections map[string]json.RawMessage
		if raw, ok := file[group]; ok {
			if err := json.Unmarshal(raw, &sections); err != nil {
				return TakenOver{}, fmt.Errorf("%s: %s: expected a JSON object: %w", path, group, err)
			}
		}
		for name, raw := range sections {
			t.sections = append(t.sections, name)
			t.collect(group+"."+name, "CLUSTER_"+variablePart(name), raw)
		}
	}
	if err := t.translate(environment); err != nil {
		return TakenOver{}, fmt.Errorf("%s: %w", path, err)
	}
	return t.result(), nil
}

// migration is the state of one FromIPFSCluster call.
type migration struct {
	dir      string
	values   map[string]json.RawMessage // service.json values, by variable name
	keys     map[string]fileKey         // their location in the file, by variable name
	sections []string                   // sections present; a component without one was disabled
	config   Config
	set      map[string]bool // keys of the Holdfast settings that were given a value
	notes    []string
}

// variablePart converts a key to its form in an IPFS Cluster variable name.
func variablePart(key string) string { return strings.ToUpper(strings.ReplaceAll(key, "_", "")) }

// collect records the values of a section under their variable names.
func (t *migration) collect(section, prefix string, raw json.RawMessage) {
	var object map[string]json.RawMessage
	if json.Unmarshal(raw, &object) != nil {
		return
	}
	for key, value := range object {
		name := prefix + "_" + variablePart(key)
		t.values[name], t.keys[name] = value, fileKey{section, key}
	}
}

// ipfsClusterDefaults are values that are treated as unset, so that Holdfast's defaults apply.
var ipfsClusterDefaults = map[string]string{
	"CLUSTER_RAFT_HEARTBEATTIMEOUT":    `"1s"`,
	"CLUSTER_RAFT_ELECTIONTIMEOUT":     `"1s"`,
	"CLUSTER_RAFT_BACKUPSROTATE":       "6",
	"CLUSTER_STATELESS_CONCURRENTPINS": "10",
	"CLUSTER_TAGS_TAGS":                `{"group":"default"}`,
	"CLUSTER_ANNOUNCEMULTIADDRESS":     "[]",
	"CLUSTER_PEERADDRESSES":            "[]",
	"CLUSTER_LEAVEONSHUTDOWN":          "false",
}

func (t *migration) translate(environment func(string) (string, bool)) error {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(ipfsClusterKeys)), slices.Collect(maps.Keys(droppedSettings))) {
		if text, ok := environment(name); ok { // the environment overrides the file
			value, err := json.Marshal(text)
			if err != nil {
				return err
			}
			t.values[name] = value
		}
	}
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(ipfsClusterKeys)) { // sorted: if two APIs map to one setting, REST wins
		key := ipfsClusterKeys[name]
		value, given := t.values[name]
		if name == pinningUsers || name == allocateBy { // translated by translateUsers and translateAllocateBy
			continue
		}
		if !given || key == "" || string(value) == "null" || string(value) == `""` && strings.HasPrefix(key, "http.") ||
			sameJSON(value, ipfsClusterDefaults[name]) {
			continue
		}
		if err := t.apply(key, value); err != nil {
			problems = append(problems, fmt.Errorf("%s (%s): %w", name, key, err))
		}
	}
	if err := t.translateAllocateBy(); err != nil {
		problems = append(problems, err)
	}
	t.translateLeave()
	t.translateListeners()
	t.translateUsers()
	t.resolveTLSPaths()
	t.translateTLS()
	t.noteDropped()
	return errors.Join(problems...)
}

// apply decodes value into the setting key.
func (t *migration) apply(key string, value json.RawMessage) error {
	i := slices.IndexFunc(settings, func(s setting) bool { return s.key == key })
	if err := decode(value, settings[i].field(&t.config)); err != nil {
		return err
	}
	t.set[key] = true
	return nil
}

const allocateBy = "CLUSTER_BALANCED_ALLOCATEBY"

// translateAllocateBy turns the leading tags of allocate_by into allocator.spread_by; free space
// ranks after tags in both systems. The default, one "group" tag with its default value, is dropped.
func (t *migration) translateAllocateBy() error {
	value, given := t.values[allocateBy]
	if !given {
		return nil
	}
	var metrics, tags []string
	if err := decode(value, &metrics); err != nil {
		return fmt.Errorf("%s (allocator.spread_by): %w", allocateBy, err)
	}
	for len(metrics) > 0 && strings.HasPrefix(metrics[0], "tag:") {
		tags, metrics = append(tags, strings.TrimPrefix(metrics[0], "tag:")), metrics[1:]
	}
	if len(metrics) > 0 && metrics[0] != "freespace" {
		t.notes = append(t.notes, fmt.Sprintf("allocate_by: %s is not used; "+
			"within a failure domain, peers are chosen by free space and fill level", metrics[0]))
	}
	if len(tags) == 0 || slices.Equal(tags, []string{"group"}) && t.config.Tags["group"] == "" {
		return nil
	}
	t.config.SpreadBy, t.set["allocator.spread_by"] = tags, true
	return nil
}

// translateLeave clears leave_on_shutdown for a CRDT peer, where it removed nothing, and otherwise
// adds a warning.
func (t *migration) translateLeave() {
	switch {
	case !t.config.LeaveOnShutdown:
	case slices.Contains(t.sections, "raft"):
		t.notes = append(t.notes, "leave_on_shutdown: after every clean stop the peer has to join again, with a new token and data directory")
	default:
		t.config.LeaveOnShutdown = false
		t.notes = append(t.notes, "leave_on_shutdown: not carried over; "+
			"a CRDT peer came back after a stop, but here it would be removed permanently")
	}
}

// translateTLS limits TLS to the APIs that had it. IPFS Cluster's proxy never did.
func (t *migration) translateTLS() {
	if t.config.TLSCert == "" {
		return
	}
	var rest, pinning string
	_ = json.Unmarshal(t.values["CLUSTER_RESTAPI_SSLCERTFILE"], &rest) // stays empty if absent
	_ = json.Unmarshal(t.values["CLUSTER_PINSVCAPI_SSLCERTFILE"], &pinning)
	for _, api := range []struct{ section, name, cert string }{
		{"restapi", "restapi", rest}, {"ipfsproxy", "ipfsproxy", ""}, {"pinsvcapi", "pinsvc", pinning},
	} {
		if api.cert == "" && slices.Contains(t.sections, api.section) {
			t.config.TLSExcept, t.set["http.tls_except"] = append(t.config.TLSExcept, api.name), true
		}
	}
	if rest != "" && pinning != "" && rest != pinning {
		t.notes = append(t.notes, "ssl_cert_file of pinsvcapi: a peer has one certificate, so the Pinning Service API uses the REST API's")
	}
}

const pinningUsers = "CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS"

// translateUsers adds notes about credentials. Holdfast has one set of users with full access to
// all APIs, so users of only the Pinning Service API are not carried over.
func (t *migration) translateUsers() {
	var pinning users
	if value, given := t.values[pinningUsers]; given {
		_ = decode(value, &pinning) // unreadable users are dropped too
	}
	open := len(pinning) == 0
	maps.DeleteFunc(pinning, func(name, password string) bool { return t.config.Users[name] == password })
	if len(pinning) > 0 {
		t.notes = append(t.notes, fmt.Sprintf("basic_auth_credentials: %d users of only the Pinning Service API were dropped, "+
			"because every user in http.users can use all APIs and remove peers; add those you trust with that", len(pinning)))
	}
	if len(pinning) > 0 && len(t.config.Users) == 0 {
		t.config.PinsvcListen, t.set["pinsvc.listen"] = []string{}, true
		t.notes = append(t.notes, "pinsvcapi: disabled, because it would require no password; set http.users and pinsvc.listen")
	}
	if open && len(t.config.Users) > 0 && slices.Contains(t.sections, "pinsvcapi") {
		t.notes = append(t.notes, "basic_auth_credentials: the Pinning Service API was open and now requires the REST API's credentials")
	}
	if len(t.config.Users) > 0 && slices.Contains(t.sections, "ipfsproxy") {
		t.notes = append(t.notes, "basic_auth_credentials: the IPFS API proxy was open and now requires these credentials too")
	}
}

// translateListeners disables the APIs that were disabled, and drops cluster addresses of
// unsupported transports.
func (t *migration) translateListeners() {
	for section, key := range map[string]string{"restapi": "restapi.listen", "pinsvcapi": "pinsvc.listen", "ipfsproxy": "ipfsproxy.listen"} {
		if !slices.Contains(t.sections, section) {
			_ = t.apply(key, json.RawMessage("[]")) // cannot fail for a list
		}
	}
	t.config.ClusterListen = slices.DeleteFunc(t.config.ClusterListen, func(text string) bool {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return false // Validate reports it
		}
		_, noTCP := addr.ValueForProtocol(multiaddr.P_TCP)
		_, noWebSocket := addr.ValueForProtocol(multiaddr.P_WS)
		if noTCP == nil && noWebSocket != nil {
			return false
		}
		t.notes = append(t.notes, ignoredPrefix+"listen_multiaddress: "+text)
		return true
	})
}

// resolveTLSPaths makes the certificate paths absolute. They were relative to the old peer's directory.
func (t *migration) resolveTLSPaths() {
	if t.config.TLSCert != "" {
		t.notes = append(t.notes, "ssl_cert_file, ssl_key_file: the files are used in place; "+
			"keep them, or move them and set http.tls_cert and http.tls_key")
	}
	for _, path := range []*string{&t.config.TLSCert, &t.config.TLSKey} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(t.dir, *path)
		}
	}
}

func (t *migration) result() TakenOver {
	out := TakenOver{Settings: map[string]any{}, Notes: t.notes}
	defaults := New()
	for _, s := range settings {
		value := s.value(&t.config)
		if t.set[s.key] && !reflect.DeepEqual(value, s.value(&defaults)) {
			out.Settings[s.key] = fileForm(value)
		}
	}
	for _, problem := range t.config.Validate() {
		out.Notes = append(out.Notes, "fix before the first start: "+problem.Error())
	}
	slices.Sort(out.Notes)
	return out
}

// fileForm returns a value in the form that service.json stores.
func fileForm(value any) any {
	if d, ok := value.(time.Duration); ok {
		return d.String()
	}
	return value
}

// sameJSON reports whether a and b encode the same value. An empty text is never equal to any value.
func sameJSON(a json.RawMessage, b string) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}

// droppedSettings are IPFS Cluster settings that have no equivalent and that a user may rely on.
// The note is shown unless the setting has its default value.
var droppedSettings = map[string]struct{ defaultValue, note string }{
	"CLUSTER_DISABLEREPINNING":             {"true", "disable_repinning: replicas are always repaired; repair.below_min_grace and repair.below_max_grace control when"},
	"CLUSTER_FOLLOWERMODE":                 {"false", "follower_mode: not supported; every peer is a full member"},
	"CLUSTER_MDNSINTERVAL":                 {`"10s"`, "mdns_interval: mDNS discovery is not used; members know each other's addresses"},
	"CLUSTER_PINONLYONTRUSTEDPEERS":        {"false", "pin_only_on_trusted_peers: every member is trusted"},
	"CLUSTER_PINONLYONUNTRUSTEDPEERS":      {"false", "pin_only_on_untrusted_peers: every member is trusted"},
	"CLUSTER_NOANNOUNCEMULTIADDRESS":       {"[]", "no_announce_multiaddress: list the addresses to advertise in cluster.announce instead"},
	"CLUSTER_CRDT_TRUSTEDPEERS":            {`["*"]`, "trusted_peers: peers are admitted one by one, by tokens, and every member is trusted"},
	"CLUSTER_RESTAPI_CORSALLOWEDORIGINS":   {`["*"]`, "cors_allowed_origins: list trusted origins in restapi.origins; they get their user's full access, not only read access"},
	"CLUSTER_RESTAPI_HEADERS":              {"{}", "headers: custom response headers are not supported; a reverse proxy can add them"},
	"CLUSTER_RESTAPI_HTTPLOGFILE":          {`""`, "http_log_file: requests go to the main log, at log.level debug"},
	"CLUSTER_RESTAPI_PRIVATEKEY":           {`""`, "private_key of restapi: over libp2p the REST API uses the peer's own ID; use that ID in --host"},
	"CLUSTER_PINSVCAPI_CORSALLOWEDORIGINS": {`["*"]`, "cors_allowed_origins of pinsvcapi: list trusted origins in pinsvc.origins"},
	"CLUSTER_SECRET":                       {`""`, "secret: not carried over; each peer is admitted by a join token instead"},
	"CLUSTER_IPFSHTTP_UNPINDISABLE":        {"false", "unpin_disable: not carried over; an unpin releases the content and GC deletes it, so use --protect on pins that must stay"},
	"CLUSTER_IPFSHTTP_PINTIMEOUT":          {`"2m0s"`, "pin_timeout: not carried over; a fetch that makes no progress is retried with backoff, and 'cluster-ctl status' shows why"},
	"CLUSTER_METRICS_ENABLESTATS":          {"false", "enable_stats, prometheus_endpoint: metrics are always at /metrics of the REST API, under other names"},
	"CLUSTER_TRACING_ENABLETRACING":        {"false", "enable_tracing: not carried over; set tracing.endpoint to an OpenTelemetry collector"},
}

// fileKey is a top-level key of a section of service.json.
type fileKey struct{ section, key string }

// noteDropped names every setting of service.json that was not carried over: with its own note if
// it changes what the peer does, and otherwise in one list per section.
func (t *migration) noteDropped() {
	for name, was := range droppedSettings {
		value, given := t.values[name]
		if given && string(value) != "null" && !sameJSON(value, was.defaultValue) && !sameJSON(value, `"`+was.defaultValue+`"`) {
			t.notes = append(t.notes, was.note)
			delete(t.keys, name)
		}
	}
	dropped := map[string][]string{}
	for name, at := range t.keys {
		if ipfsClusterKeys[name] == "" {
			dropped[at.section] = append(dropped[at.section], at.key)
		}
	}
	for _, section := range slices.Sorted(maps.Keys(dropped)) {
		slices.Sort(dropped[section])
		t.notes = append(t.notes, fmt.Sprintf("%s%s: %s", ignoredPrefix, section, strings.Join(dropped[section], ", ")))
	}
}

const ignoredPrefix = "ignored in "

// IPFSClusterVariables returns notes on how a migration treats the CLUSTER_ variables
// ("NAME=value") that are not Holdfast settings.
func IPFSClusterVariables(environment []string) (notes []string) {
	var read, dropped []string
	for _, entry := range environment {
		switch name, _, _ := strings.Cut(entry, "="); {
		case !strings.HasPrefix(name, "CLUSTER_") || isVariable(name) || injectedByKubernetes.MatchString(entry):
		case ipfsClusterKeys[name] != "" || name == "CLUSTER_ID" || name == "CLUSTER_PRIVATEKEY":
			read = append(read, name)
		default:
			dropped = append(dropped, name)
		}
	}
	slices.Sort(read)
	slices.Sort(dropped)
	if len(read) > 0 {
		notes = append(notes, strings.Join(read, ", ")+": read by this command only; unset before the peer starts")
	}
	if len(dropped) > 0 {
		notes = append(notes, ignoredPrefix+"the environment: "+strings.Join(dropped, ", ")+"; unset before the peer starts")
	}
	return notes
}
