//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// grafanaDashboard is the part of deploy/grafana/holdfast.json that the test checks.
type grafanaDashboard struct {
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []struct {
		Type, Title, Description string
		Datasource               struct{ UID string }
		FieldConfig              struct{ Defaults struct{ Unit string } }
		Targets                  []struct{ Expr, LegendFormat string }
	}
}

// prometheus is the URL of a running Prometheus server.
type prometheus string

// startPrometheus starts a server on the loopback interface that scrapes the peers as the job holdfast.
func startPrometheus(t *testing.T, program string, c *testCluster) prometheus {
	var targets []string
	for _, p := range c.peers {
		targets = append(targets, scrapeTarget(p))
	}
	// The second job stands for another cluster, which no figure may include.
	config := fmt.Sprintf("global: {scrape_interval: 1s}\nscrape_configs:\n"+
		"- {job_name: holdfast, static_configs: [{targets: ['%s']}]}\n- {job_name: other, static_configs: [{targets: ['%s']}]}\n",
		strings.Join(targets, "', '"), targets[0])
	dir, address := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", freePort(t))
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--web.listen-address="+address, "--log.level=warn")
	cmd.Dir, cmd.Stderr = dir, t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	return prometheus("http://" + address)
}

func scrapeTarget(p *testPeer) string { return fmt.Sprintf("127.0.0.1:%d", p.ports.rest) }

// promSample is one series of a query's result.
type promSample struct {
	Metric map[string]string
	value  float64
}

// query runs a dashboard query with its variables filled in, and returns the series that have a number.
func (p prometheus) query(ctx context.Context, expr, instance string) ([]promSample, error) {
	expr = strings.NewReplacer("$job", "holdfast", "$instance", instance, "$__rate_interval", "5m").Replace(expr)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, string(p)+"/api/v1/query?query="+url.QueryEscape(expr), nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var reply struct {
		Status, Error string
		Warnings      []string
		Data          struct {
			Result []struct {
				Metric map[string]string
				Value  [2]json.RawMessage // time, and the value as a string
			}
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&reply); err != nil || reply.Status != "success" || len(reply.Warnings) > 0 {
		return nil, fmt.Errorf("%s: %s %s %q, %v", expr, resp.Status, reply.Error, reply.Warnings, err)
	}
	var samples []promSample
	for _, series := range reply.Data.Result {
		if value, err := strconv.ParseFloat(strings.Trim(string(series.Value[1]), `"`), 64); err == nil && !math.IsNaN(value) {
			samples = append(samples, promSample{series.Metric, value})
		}
	}
	if len(samples) == 0 {
		return nil, fmt.Errorf("%s: the result is empty", expr)
	}
	return samples, nil
}

var (
	promMetricName = regexp.MustCompile(`(\w+)\{`)
	legendLabel    = regexp.MustCompile(`\{\{(\w+)\}\}`)
	labelValues    = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)
)

// check requires that every metric of a query exists, and that its result has the labels of its legend.
func (p prometheus) check(ctx context.Context, expr, legend string) error {
	for _, name := range promMetricName.FindAllStringSubmatch(expr, -1) {
		if _, err := p.query(ctx, "count("+name[1]+")", ".*"); err != nil {
			return fmt.Errorf("unknown metric: %w", err)
		}
	}
	samples, err := p.query(ctx, expr, ".*")
	for _, label := range legendLabel.FindAllStringSubmatch(legend, -1) {
		if slices.ContainsFunc(samples, func(s promSample) bool { return s.Metric[label[1]] == "" }) {
			return fmt.Errorf("%s: the result lacks the label %s", expr, label[1])
		}
	}
	return err
}

// checkAll checks the queries of all variables and panels.
func (p prometheus) checkAll(ctx context.Context, d grafanaDashboard) error {
	var problems []error
	for _, variable := range d.Templating.List {
		if parts := labelValues.FindStringSubmatch(variable.Query); parts != nil {
			problems = append(problems, p.check(ctx, parts[1], "{{"+parts[2]+"}}"))
		} else if variable.Type != "datasource" {
			problems = append(problems, fmt.Errorf("cannot check the variable %s", variable.Name))
		}
	}
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			problems = append(problems, p.check(ctx, target.Expr, target.LegendFormat))
		}
	}
	return errors.Join(problems...)
}

// compare returns an error unless the first query of the panel with the given title sums to want.
func (p prometheus) compare(ctx context.Context, d grafanaDashboard, title, instance string, want float64) error {
	for _, panel := range d.Panels {
		if panel.Title != title || panel.Type == "row" {
			continue
		}
		samples, err := p.query(ctx, panel.Targets[0].Expr, instance)
		got := 0.0
		for _, s := range samples {
			got += s.value
		}
		if err == nil && got != want {
			err = fmt.Errorf("it is %v, want %v", got, want)
		}
		return err
	}
	return errors.New("there is no such panel")
}

// waitFigures waits until the named panels show the wanted values.
func (p prometheus) waitFigures(t *testing.T, d grafanaDashboard, instance string, want map[string]float64) {
	t.Helper()
	for title, value := range want {
		eventually(t, time.Minute, "the figure of "+title, func(ctx context.Context) error { return p.compare(ctx, d, title, instance, value) })
	}
}

// waitAlerts waits until the peers report at least atLeast alerts and the dashboard shows their
// number. The machine may cause further alerts, such as disk_low.
func (p prometheus) waitAlerts(t *testing.T, d grafanaDashboard, c *testCluster, atLeast int) {
	t.Helper()
	eventually(t, time.Minute, "the figure of Alerts", func(ctx context.Context) error {
		alerts, err := c.alive()[0].rest.Alerts(ctx)
		distinct := map[string]bool{}
		for _, alert := range alerts {
			distinct[alert.Peer.String()+alert.Name] = true
		}
		if err != nil || len(distinct) < atLeast {
			return fmt.Errorf("%d alerts, %v", len(distinct), err)
		}
		return p.compare(ctx, d, "Alerts", ".*", float64(len(distinct)))
	})
}

func readGrafanaDashboard(t *testing.T) grafanaDashboard {
	var d grafanaDashboard
	text, err := os.ReadFile(filepath.Join(repoRoot, "deploy", "grafana", "holdfast.json"))
	if err = errors.Join(err, json.Unmarshal(text, &d)); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		if p.Type != "row" && (p.Description == "" || p.FieldConfig.Defaults.Unit == "" || p.Datasource.UID != "${datasource}" || len(p.Targets) == 0) {
			t.Errorf("the panel %q lacks a description, a unit, the data source variable or a query", p.Title)
		}
	}
	return d
}

// Every query of the Grafana dashboard returns data, and its headline figures match what the test did.
func TestGrafanaDashboard(t *testing.T) {
	t.Parallel()
	d := readGrafanaDashboard(t)
	promtool, _ := exec.LookPath("promtool")
	program := filepath.Join(filepath.Dir(promtool), "prometheus")
	if _, err := os.Stat(program); promtool == "" || err != nil {
		fixture.Missing(t, "Prometheus is not installed: there is no prometheus next to a promtool on PATH")
	}
	c := newCluster(t, 3, map[string]string{"CLUSTER_REPLICATION_MIN": "2", "CLUSTER_REPLICATION_MAX": "2"})
	server, leader := startPrometheus(t, program, c), c.leader()
	const files, size = 4, 1000
	leader.mustCtl(time.Minute, "namespace", "create", "acme")
	leader.mustCtl(time.Minute, "--namespace", "acme", "add", randomUpload(t, 0, size))
	for i := range byte(files - 1) {
		leader.mustCtl(time.Minute, "add", randomUpload(t, 1+i, size))
	}
	stored := float64(0)
	waitReplicas(t, leader.allNamespaces(), 2*files)
	for _, p := range c.peers {
		stored += p.pinnedBytes()
	}
	server.waitFigures(t, d, ".*", map[string]float64{"Peers up": 3, "Peers down": 0, "Peers without a leader": 0, "Leader": 1,
		"Pins": files, "Replicas by status": 2 * files, "Pinned bytes": stored, "Failed replicas": 0, "Lost replicas": 0,
		"Namespace count": 1, "Claims": 1, "Charged bytes": stored / (2 * files)})
	follower := c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p != leader && p.pinnedBytes() > 0 })]
	server.waitFigures(t, d, scrapeTarget(follower), map[string]float64{"Pins": files, "Pinset size": files, "Pinned bytes": follower.pinnedBytes()})
	server.waitAlerts(t, d, c, 0)

	// Some panels are empty until there is an alert, a failed pin and a repair.
	if err := os.WriteFile(filepath.Join(leader.dir, "service.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	leader.signal(syscall.SIGHUP)
	server.waitAlerts(t, d, c, 1)
	follower.kill()
	block := (&traceClient{t: t}).newBlock(leader)
	leader.mustCtl(time.Minute, "pin", "add", "--no-status", "--replication", "-1", "--max-size", "1", block)
	server.waitFigures(t, d, ".*", map[string]float64{"Peers up": 2, "Peers down": 1, "Pins": files + 1, "Failed replicas": 2})
	eventually(t, time.Minute, "all queries return data", func(ctx context.Context) error {
		pause(ctx, time.Second) // until the next scrape
		return server.checkAll(ctx, d)
	})
}

// pinnedBytes returns the total size of the peer's pinned replicas, according to their statuses.
func (p *testPeer) pinnedBytes() (total float64) {
	p.t.Helper()
	for pin, err := range p.allNamespaces().StatusAll(p.t.Context(), api.StatusQuery{}) {
		if err != nil {
			p.t.Fatal(err)
		}
		if replica := pin.PeerMap[p.id.String()]; replica.Status == api.StatusPinned {
			total += float64(replica.Bytes)
		}
	}
	return total
}
