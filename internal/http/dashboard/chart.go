package dashboard

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A chart's SVG has these coordinates and is stretched to its box. The labels are HTML, so they keep
// their size.
const (
	chartWidth     = 1000
	chartHeight    = 100
	maxChartPoints = 90
)

// chart is a time series as the template "chart" draws it.
type chart struct {
	Title  string
	Series []series
	YAxis  []string // labels, top to bottom
	XAxis  []string // labels, left to right; empty if there are too few points to draw
	Tips   string   // for each point, its x coordinate, a space and its description; separated by "|"
}

type series struct {
	Label  string
	Latest string
	Line   string // SVG path
	values []float64
}

// unit says how to scale and label values.
type unit struct {
	format func(float64) string
	binary bool    // steps are powers of two
	floor  float64 // smallest top of the axis
}

func bytesUnit(suffix string) unit {
	return unit{func(n float64) string { return humanize.IBytes(uint64(n)) + suffix }, true, 2048}
}

func countUnit(suffix string) unit {
	return unit{func(n float64) string {
		if n >= 100 {
			return number(uint64(math.Round(n))) + suffix
		}
		return humanize.FtoaWithDigits(n, 2) + suffix
	}, false, 2}
}

// top returns a round number that is not below highest and has a round half.
func (u unit) top(highest float64) float64 {
	highest = max(highest, u.floor)
	if u.binary {
		return math.Exp2(math.Ceil(math.Log2(highest)))
	}
	decade := math.Pow(10, math.Floor(math.Log10(highest)))
	for _, step := range []float64{1, 2, 4, 6, 8} {
		if step*decade >= highest {
			return step * decade
		}
	}
	return 10 * decade
}

// newChart draws series that have one value for each of the ascending times. layout formats the times.
func newChart(title string, u unit, times []time.Time, layout string, all ...series) chart {
	c := chart{Title: title, Series: all}
	if len(times) < 2 || !times[len(times)-1].After(times[0]) {
		return c
	}
	first, length := times[0], times[len(times)-1].Sub(times[0])
	x := func(at time.Time) float64 { return chartWidth * at.Sub(first).Seconds() / length.Seconds() }
	top := 0.0
	for _, s := range all {
		top = max(top, u.top(slices.Max(s.values)))
	}
	c.YAxis = []string{u.format(top), u.format(top / 2), "0"}
	for _, at := range []time.Time{first, first.Add(length / 2), first.Add(length)} {
		c.XAxis = append(c.XAxis, at.UTC().Format(layout))
	}
	tips := make([]string, len(times))
	for i, at := range times {
		tips[i] = fmt.Sprintf("%.0f %s", x(at), at.UTC().Format(layout))
	}
	for k, s := range all {
		points := make([]string, len(times))
		for i, value := range s.values {
			points[i] = fmt.Sprintf("%.0f,%.1f", x(times[i]), chartHeight*(1-value/top))
			tips[i] += " · " + strings.TrimSpace(s.Label+" "+u.format(value))
		}
		c.Series[k].Line, c.Series[k].Latest = "M"+strings.Join(points, " "), u.format(s.values[len(times)-1])
	}
	c.Tips = strings.Join(tips, "|")
	return c
}

// historyCharts draws the throughput and growth of the cluster.
func historyCharts(samples []api.Sample) []chart {
	var times []time.Time
	var in, out, pinned, pins, used []float64
	for group := range slices.Chunk(samples, 1+(len(samples)-1)/maxChartPoints) {
		var sum api.Sample
		for _, s := range group {
			sum.Seconds += s.Seconds
			sum.BytesIn += s.BytesIn
			sum.BytesOut += s.BytesOut
			sum.ReplicasPinned += s.ReplicasPinned
		}
		last, seconds := group[len(group)-1], max(sum.Seconds, 1)
		times, pins, used = append(times, last.Time), append(pins, float64(last.Pins)), append(used, float64(last.UsedBytes))
		in, out = append(in, float64(sum.BytesIn)/seconds), append(out, float64(sum.BytesOut)/seconds)
		pinned = append(pinned, float64(sum.ReplicasPinned)/seconds)
	}
	layout := time.TimeOnly
	if len(times) > 0 && times[len(times)-1].Sub(times[0]) > 2*time.Hour {
		layout = "Mon 15:04"
	}
	return []chart{
		newChart("Client traffic", bytesUnit("/s"), times, layout, series{Label: "In", values: in}, series{Label: "Out", values: out}),
		newChart("Replicas completed", countUnit("/s"), times, layout, series{values: pinned}),
		newChart("Pins", countUnit(""), times, layout, series{values: pins}),
		newChart("Storage used", bytesUnit(""), times, layout, series{values: used}),
	}
}
