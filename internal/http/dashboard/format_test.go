package dashboard

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestText(t *testing.T) {
	now := time.Now()
	for _, test := range [][2]string{
		{printable("a\u202eb\n\xff é 👩‍🚀"), `a\u202eb\n\xff é 👩‍🚀`},
		{sentence("no leader"), "No leader."},
		{sentence("peer2 is down."), "peer2 is down."},
		{count(1, "pin") + ", " + count(1200, "log entry"), "1 pin, 1,200 log entries"},
		{relative(now.Add(-10*time.Minute), now) + ", " + relative(now.Add(72*time.Hour), now), "10 min ago, in 3 days"},
		{newMeter(1, 1000).Label + newMeter(3, 2).Label + newMeter(0, 0).Label, "<1%150%0%"},
	} {
		if test[0] != test[1] {
			t.Errorf("got %q, want %q", test[0], test[1])
		}
	}
}

func TestHistoryCharts(t *testing.T) {
	var samples []api.Sample
	for i := range 360 {
		samples = append(samples, api.Sample{Time: time.Unix(int64(10*i), 0), Seconds: 10, Pins: uint64(10 * i),
			Throughput: api.Throughput{BytesIn: 30 << 20, ReplicasPinned: 25}})
	}
	charts := historyCharts(samples)
	for i, want := range [][]string{{"3.0 MiB/s", "4.0 MiB/s", "2.0 MiB/s"}, {"2.5/s", "4/s", "2/s"}, {"3,590", "4,000", "2,000"}} {
		if got := []string{charts[i].Series[0].Latest, charts[i].YAxis[0], charts[i].YAxis[1]}; !slices.Equal(got, want) {
			t.Errorf("%s has the latest value and axis %q", charts[i].Title, got)
		}
	}
	if got := historyCharts(samples[:3])[0].Series[0].Line; got != "M0,25.0 500,25.0 1000,25.0" {
		t.Errorf("the line is %s", got)
	}
	for _, few := range [][]api.Sample{nil, samples[:1], {samples[0], samples[0]}} {
		if c := historyCharts(few)[0]; c.XAxis != nil {
			t.Errorf("%d samples are drawn as %+v", len(few), c)
		}
	}
}

func TestSummarize(t *testing.T) {
	for want, statuses := range map[string][]api.TrackerStatus{
		"pinned 2 of 2":   {api.StatusPinned, api.StatusPinned, api.StatusRemote},
		"degraded 1 of 2": {api.StatusPinned, api.StatusClusterError},
		"pinning 1 of 2":  {api.StatusPinned, api.StatusPinQueued},
		"queued 0 of 1":   {api.StatusPinQueued},
		"stuck 0 of 2":    {api.StatusPinError, api.StatusPinError},
		"unknown 0 of 0":  {api.StatusUnpinned},
	} {
		info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{}}
		for i, status := range statuses {
			info.PeerMap[testPeer(i).String()] = api.PinInfoShort{Status: status}
		}
		if s := summarize(info, time.Now()); s.Status.Text+" "+s.Copies() != want {
			t.Errorf("%v is %+v, want %s", statuses, s, want)
		}
	}
}
