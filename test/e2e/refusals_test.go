//go:build e2e

package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

var (
	quotedKey    = regexp.MustCompile(`\\"[^"]*\\"`)
	namedSetting = regexp.MustCompile(`\b[a-z]+\.[a-z_]+\b`)
	namedCommand = regexp.MustCompile(`'(ipfs|cluster-ctl|cluster-service) ([a-z ]+)'`)
)

// Every refusal of the proxy names a setting or a command, and everything that it names exists.
func TestRefusalsNameWhatExists(t *testing.T) {
	t.Parallel()
	p := newCluster(t, 1, nil).peers[0]
	settings, commands := p.mustService("config", "show"), map[[2]string]bool{}
	for _, refusal := range p.refusals() {
		text := quotedKey.ReplaceAllString(refusal, "")
		names := namedSetting.FindAllString(strings.ReplaceAll(text, "service.json", ""), -1)
		for _, name := range names {
			if !strings.Contains(settings, "\n"+name+" ") {
				t.Errorf("there is no setting %s: %s", name, refusal)
			}
		}
		found := namedCommand.FindAllStringSubmatch(text, -1)
		for _, command := range found {
			commands[[2]string{command[1], command[2]}] = true
		}
		if len(names) == 0 && (len(found) == 0 || strings.Contains(text, "service.json")) {
			t.Errorf("no remedy is named: %s", refusal)
		}
	}
	for command := range commands {
		words := strings.Fields(command[1])
		var help string
		switch command[0] {
		case "ipfs":
			if !slices.Contains(kuborpc.Names(), strings.Join(words, "/")) {
				t.Errorf("Kubo has no command %q", command[1])
			}
			continue
		case "cluster-ctl":
			help = p.mustCtl(time.Minute, append(words, "--help")...)
		default:
			help = p.mustService(append(words, "--help")...)
		}
		if !strings.Contains(help, command[0]+" "+command[1]+" - ") {
			t.Errorf("%s has no command %q:\n%s", command[0], command[1], help)
		}
	}
}

// refusals sends every command and form that the proxy refuses, and sets every key of the config.
func (p *testPeer) refusals() (texts []string) {
	p.t.Helper()
	refused := func(command string, query ...string) {
		response, err := p.kubo(p.t.Context(), command, query...)
		if err == nil {
			response.Body.Close()
			p.t.Fatalf("%s %q is not refused", command, query)
		}
		_, text, forbidden := strings.Cut(err.Error(), "403 Forbidden: ")
		if !forbidden {
			p.t.Fatal(err)
		}
		texts = append(texts, text)
	}
	for _, name := range kuborpc.Names() {
		if call, known := kuborpc.Resolve(httptest.NewRequest(http.MethodPost, kuborpc.Root+"/"+name, nil)); known && call.By == kuborpc.Refused {
			refused(name)
		}
	}
	refused("repo/verify", "drop", "true")
	refused("repo/verify", "heal", "true")
	refused("filestore/verify", "remove-bad-blocks", "true")
	refused("log/level", "arg", "all", "arg", "debug")
	refused("config", "arg", "Identity.PrivKey")
	absent := []string{"API.Authorizations", "Gateway.PublicGateways", "HTTPRetrieval.Enabled", "Mounts.FuseAllowOther", "Provide.DHT.Interval", "Provide.Strategy",
		"Reprovider.Interval", "Reprovider.Strategy", "Routing.DelegatedRouters", "Routing.Type"} // omitted from the file while unset
	response, err := p.kubo(p.t.Context(), "config/show")
	if err != nil {
		p.t.Fatal(err)
	}
	defer response.Body.Close()
	var config json.RawMessage
	if err := json.NewDecoder(response.Body).Decode(&config); err != nil {
		p.t.Fatal(err)
	}
	for _, key := range append(absent, configKeys("", config)...) {
		refused("config", "arg", key, "arg", "1")
	}
	return texts
}

// configKeys lists the dotted paths of all keys of a JSON object.
func configKeys(prefix string, value json.RawMessage) (keys []string) {
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) != nil {
		return nil
	}
	for key, value := range object {
		keys = append(append(keys, prefix+key), configKeys(prefix+key+".", value)...)
	}
	return keys
}
