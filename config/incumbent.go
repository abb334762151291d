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

// TakenOver is what the settings of a peer of IPFS Cluster become here.
type TakenOver struct {
	Settings map[string]any // for service.json: keys with dots, what differs from our defaults
	Notes    []string       // what could not be taken over, or is other than it was
}

// FromIPFSCluster translates the folder of a peer of IPFS Cluster 1.1: its
// service.json, and the variables of the environment that went before it. The
// folder is only read.
func FromIPFSCluster(dir string, environment func(string) (string, bool)) (TakenOver, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return TakenOver{}, err
	}
	path := filepath.Join(dir, "service.json")
	data, err := os.ReadFile(path)
	if err != nil {
		return TakenOver{}, fmt.Errorf("read the settings of IPFS Cluster: %w", err)
	}
	var file map[string]json.RawMessage
	if err := json.Unmarshal([]byte(withoutBOM(string(data))), &file); err != nil {
		return TakenOver{}, fmt.Errorf("%s: a JSON object is expected: %w", path, err)
	}
	if source, ok := file["source"]; ok {
		return TakenOver{}, fmt.Errorf("%s: the settings are at %s; save them as service.json in a copy of the folder, and take that over", path, source)
	}
	if _, ok := file["cluster"]; !ok {
		return TakenOver{}, fmt.Errorf(`%s: it has no section "cluster", so it is not from IPFS Cluster`, path)
	}
	t := takeover{dir: dir, config: New(), values: map[string]json.RawMessage{}, keys: map[string]fileKey{}, set: map[string]bool{}}
	t.collect("cluster", "CLUSTER", file["cluster"])
	for _, group := range []string{"consensus", "api", "ipfs_connector", "pin_tracker", "monitor", "allocator", "informer", "observations", "datastore"} {
		var sections map[string]json.RawMessage
		if raw, ok := file[group]; ok {
			if err := json.Unmarshal(raw, &sections); err != nil {
				return TakenOver{}, fmt.Errorf("%s: %s: a JSON object is expected: %w", path, group, err)
			}
		}
		for name, raw := range sections {
			t.sections = append(t.sections, name)
			t.collect(group+"."+name, "CLUSTER_"+squeeze(name), raw)
		}
	}
	if err := t.translate(environment); err != nil {
		return TakenOver{}, fmt.Errorf("%s: %w", path, err)
	}
	return t.result(), nil
}

// takeover is one translation under way.
type takeover struct {
	dir      string
	values   map[string]json.RawMessage // of service.json, by the variable that sets the same
	keys     map[string]fileKey         // where they stand in the file, by the same
	sections []string                   // that are there: a part without one did not run
	config   Config
	set      map[string]bool // our keys that were set
	notes    []string
}

// squeeze makes of a key the part of a variable's name that stands for it.
func squeeze(key string) string { return strings.ToUpper(strings.ReplaceAll(key, "_", "")) }

// collect remembers the values of a section by the names of their variables.
func (t *takeover) collect(section, prefix string, raw json.RawMessage) {
	var object map[string]json.RawMessage
	if json.Unmarshal(raw, &object) != nil {
		return
	}
	for key, value := range object {
		name := prefix + "_" + squeeze(key)
		t.values[name], t.keys[name] = value, fileKey{section, key}
	}
}

// defaults of IPFS Cluster which are as good as not set: ours do the same.
var incumbentDefaults = map[string]string{
	"CLUSTER_RAFT_HEARTBEATTIMEOUT":    `"1s"`,
	"CLUSTER_RAFT_ELECTIONTIMEOUT":     `"1s"`,
	"CLUSTER_RAFT_BACKUPSROTATE":       "6",
	"CLUSTER_STATELESS_CONCURRENTPINS": "10",
	"CLUSTER_TAGS_TAGS":                `{"group":"default"}`,
	"CLUSTER_ANNOUNCEMULTIADDRESS":     "[]",
	"CLUSTER_PEERADDRESSES":            "[]",
	"CLUSTER_LEAVEONSHUTDOWN":          "false",
}

func (t *takeover) translate(environment func(string) (string, bool)) error {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(incumbent)), slices.Collect(maps.Keys(changesMeaning))) {
		if text, ok := environment(name); ok { // went before the file
			value, err := json.Marshal(text)
			if err != nil {
				return err
			}
			t.values[name] = value
		}
	}
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(incumbent)) { // of two APIs with one setting here, REST comes last
		key := incumbent[name]
		value, given := t.values[name]
		if name == pinningUsers || name == allocateBy { // below
			continue
		}
		if !given || key == "" || string(value) == "null" || string(value) == `""` && strings.HasPrefix(key, "http.") || sameJSON(value, incumbentDefaults[name]) {
			continue
		}
		if err := t.take(key, value); err != nil {
			problems = append(problems, fmt.Errorf("%s (%s): %w", name, key, err))
		}
	}
	if err := t.spread(); err != nil {
		problems = append(problems, err)
	}
	t.leaving()
	t.listeners()
	t.users()
	t.files()
	t.encryption()
	t.noteDropped()
	return errors.Join(problems...)
}

// take reads one value into our setting.
func (t *takeover) take(key string, value json.RawMessage) error {
	i := slices.IndexFunc(settings, func(s setting) bool { return s.key == key })
	if err := decode(value, settings[i].at(&t.config)); err != nil {
		return err
	}
	t.set[key] = true
	return nil
}

const allocateBy = "CLUSTER_BALANCED_ALLOCATEBY"

// spread takes the tags with which allocate_by begins. Free space came after them,
// as it does here. Who left both that and the tags as they were made had one group.
func (t *takeover) spread() error {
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
		t.notes = append(t.notes, fmt.Sprintf("allocate_by: %s has no part in the choice; peers of one domain are chosen by free space and by how full they are", metrics[0]))
	}
	if len(tags) == 0 || slices.Equal(tags, []string{"group"}) && t.config.Tags["group"] == "" {
		return nil
	}
	t.config.SpreadBy, t.set["allocator.spread_by"] = tags, true
	return nil
}

// leaving undoes leave_on_shutdown of a CRDT peer, where it removed nothing.
func (t *takeover) leaving() {
	switch {
	case !t.config.LeaveOnShutdown:
	case slices.Contains(t.sections, "raft"):
		t.notes = append(t.notes, "leave_on_shutdown: after every clean stop the peer has to join again, with a new token and data directory")
	default:
		t.config.LeaveOnShutdown = false
		t.notes = append(t.notes, "leave_on_shutdown: not carried over; with CRDT the peer came back after a stop, and here it would be removed for good")
	}
}

// encryption keeps TLS to the APIs that had it. The proxy never did.
func (t *takeover) encryption() {
	if t.config.TLSCert == "" {
		return
	}
	var rest, pinning string
	_ = json.Unmarshal(t.values["CLUSTER_RESTAPI_SSLCERTFILE"], &rest) // absent: none
	_ = json.Unmarshal(t.values["CLUSTER_PINSVCAPI_SSLCERTFILE"], &pinning)
	for _, api := range []struct{ section, name, cert string }{{"restapi", "restapi", rest}, {"ipfsproxy", "ipfsproxy", ""}, {"pinsvcapi", "pinsvc", pinning}} {
		if api.cert == "" && slices.Contains(t.sections, api.section) {
			t.config.TLSExcept, t.set["http.tls_except"] = append(t.config.TLSExcept, api.name), true
		}
	}
	if rest != "" && pinning != "" && rest != pinning {
		t.notes = append(t.notes, "ssl_cert_file of pinsvcapi: a peer has one certificate, so the Pinning Service API uses that of the REST API")
	}
}

const pinningUsers = "CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS"

// users says what credentials mean here: one set for all APIs, and who has them may
// do everything. So those of the Pinning Service API alone are not taken over.
func (t *takeover) users() {
	var pinning users
	if value, given := t.values[pinningUsers]; given {
		_ = decode(value, &pinning) // what cannot be read is left out, too
	}
	open := len(pinning) == 0
	maps.DeleteFunc(pinning, func(name, password string) bool { return t.config.Users[name] == password })
	if len(pinning) > 0 {
		t.notes = append(t.notes, fmt.Sprintf("basic_auth_credentials: %d users of the Pinning Service API alone are left out, because here http.users may use every API, and remove peers; add those whom you trust with that", len(pinning)))
	}
	if len(pinning) > 0 && len(t.config.Users) == 0 {
		t.config.PinsvcListen, t.set["pinsvc.listen"] = []string{}, true
		t.notes = append(t.notes, "pinsvcapi: turned off, because it would ask for no password; set http.users and pinsvc.listen")
	}
	if open && len(t.config.Users) > 0 && slices.Contains(t.sections, "pinsvcapi") {
		t.notes = append(t.notes, "basic_auth_credentials: the Pinning Service API asks for those of the REST API; there it was open")
	}
	if len(t.config.Users) > 0 && slices.Contains(t.sections, "ipfsproxy") {
		t.notes = append(t.notes, "basic_auth_credentials: the IPFS API proxy asks for them, too; there it was open to all who reached it")
	}
}

// listeners leaves out what did not run there, and addresses of transports that
// the cluster swarm does not have.
func (t *takeover) listeners() {
	for section, key := range map[string]string{"restapi": "restapi.listen", "pinsvcapi": "pinsvc.listen", "ipfsproxy": "ipfsproxy.listen"} {
		if !slices.Contains(t.sections, section) {
			_ = t.take(key, json.RawMessage("[]")) // a list is read as one
		}
	}
	t.config.ClusterListen = slices.DeleteFunc(t.config.ClusterListen, func(text string) bool {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return false // said below
		}
		_, noTCP := addr.ValueForProtocol(multiaddr.P_TCP)
		_, noWebSocket := addr.ValueForProtocol(multiaddr.P_WS)
		if noTCP == nil && noWebSocket != nil {
			return false
		}
		t.notes = append(t.notes, notCarried+"listen_multiaddress: "+text)
		return true
	})
}

// files makes the names of certificates whole: they were relative to the folder.
func (t *takeover) files() {
	if t.config.TLSCert != "" {
		t.notes = append(t.notes, "ssl_cert_file, ssl_key_file: the peer reads them where they are; keep them, or move them and set http.tls_cert and http.tls_key")
	}
	for _, path := range []*string{&t.config.TLSCert, &t.config.TLSKey} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(t.dir, *path)
		}
	}
}

func (t *takeover) result() TakenOver {
	out := TakenOver{Settings: map[string]any{}, Notes: t.notes}
	plain := New()
	for _, s := range settings {
		value := reflect.ValueOf(s.at(&t.config)).Elem().Interface()
		if t.set[s.key] && !reflect.DeepEqual(value, reflect.ValueOf(s.at(&plain)).Elem().Interface()) {
			out.Settings[s.key] = written(value)
		}
	}
	for _, problem := range t.config.Validate() {
		out.Notes = append(out.Notes, "to be mended before the first start: "+problem.Error())
	}
	slices.Sort(out.Notes)
	return out
}

// written is a value as service.json has it.
func written(value any) any {
	if d, ok := value.(time.Duration); ok {
		return d.String()
	}
	return value
}

// sameJSON says whether two texts are the same value; a text that is empty is none.
func sameJSON(a json.RawMessage, b string) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}
