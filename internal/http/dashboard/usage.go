package dashboard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// usagePeriods returns the choices of the first day of a usage report. The first is the default.
func usagePeriods(now time.Time) []period {
	today := now.UTC().Truncate(24 * time.Hour)
	return []period{{"30d", "Last 30 days", today.AddDate(0, 0, -29)}, {"month", "This month", today.AddDate(0, 0, 1-today.Day())},
		{"90d", "Last 90 days", today.AddDate(0, 0, -89)}}
}

type period struct {
	Key, Label string
	since      time.Time
}

func (v *request) period() period {
	all := usagePeriods(time.Now())
	return all[max(0, slices.IndexFunc(all, func(p period) bool { return p.Key == v.query.Get("period") }))]
}

// usageRow is a namespace's usage, with the total of the period.
type usageRow struct {
	api.UsageReport
	ByteHours uint64
}

func newUsageRow(report api.UsageReport) usageRow {
	row := usageRow{UsageReport: report}
	for _, day := range report.Days {
		row.ByteHours += day.ByteHours
	}
	return row
}

type usageData struct {
	Namespaces namespaceChoice
	Periods    []period
	Period     period
	CSV        string
	// All namespaces have Totals and Rows, the default namespace Totals, and any other Report and Chart.
	Totals *part[api.Usage]
	Rows   []usageRow
	Pager  pager
	Report *usageRow
	Chart  chart
}

func (v *request) usage() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	name, p := v.namespaceOrAll(), v.period()
	data := usageData{Namespaces: v.chooseNamespace(ctx, name, true), Periods: usagePeriods(time.Now()), Period: p}
	var parts sync.WaitGroup
	if name == api.AllNamespaces || name == api.DefaultNamespace {
		data.Totals = new(part[api.Usage])
		data.Totals.load(ctx, &parts, func(ctx context.Context) (api.Usage, error) {
			return v.client.Usage(ctx, api.PinFilter{Namespace: name})
		})
	}
	if name != api.DefaultNamespace {
		data.CSV = withParams("/ui/usage.csv", "namespace", name, "period", p.Key, "gb-months", "true")
		err = v.addReports(ctx, &data)
	}
	if parts.Wait(); err != nil {
		return err
	}
	return render(v, view{Template: "usage", Title: "Usage", Section: "usage"}, data)
}

func (v *request) addReports(ctx context.Context, data *usageData) error {
	if data.Namespaces.Selected == api.AllNamespaces {
		reports, links, err := numberedPage(v, v.client.UsageReports(ctx, data.Period.since))
		for _, report := range reports {
			data.Rows = append(data.Rows, newUsageRow(report))
		}
		data.Pager = links
		return err
	}
	report, err := v.client.UsageReport(ctx, data.Namespaces.Selected, data.Period.since)
	if err != nil {
		return err
	}
	var days []time.Time
	var average []float64
	for _, day := range report.Days {
		if at, err := time.Parse(time.DateOnly, day.Day); err == nil && time.Since(at) >= 24*time.Hour { // today is incomplete
			days, average = append(days, at), append(average, float64(day.ByteHours)/24)
		}
	}
	data.Chart = newChart("Average storage per day", bytesUnit(""), days, "Jan 2", series{values: average})
	slices.Reverse(report.Days)
	data.Report = new(newUsageRow(report))
	return nil
}

func (v *request) usageCSV() error {
	link, name := "/usage/namespaces", v.namespaceOrAll()
	if name != api.AllNamespaces {
		if err := api.ValidateNamespace(name); err != nil {
			return err
		}
		link = "/namespaces/" + name + "/usage"
	}
	since := v.period().since.Format(time.DateOnly)
	return v.sendFile(withParams(link, "format", "csv", "gb-months", v.query.Get("gb-months"), "since", since), "usage.csv")
}
