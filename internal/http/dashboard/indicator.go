package dashboard

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tone is a colour with a meaning, and the name of its CSS class.
type tone string

const (
	toneNeutral tone = "neutral"
	toneGood    tone = "good"
	toneInfo    tone = "info"
	toneWarn    tone = "warn"
	toneBad     tone = "bad"
)

// badge is a short coloured label.
type badge struct {
	Tone tone
	Text string
}

func statusBadge(status api.TrackerStatus) badge {
	text := strings.ReplaceAll(status.String(), "_", " ")
	switch {
	case status == api.StatusPinned:
		return badge{toneGood, text}
	case status == api.StatusClusterError:
		return badge{toneBad, "unreachable"}
	case status&(api.StatusError|api.StatusUnexpectedlyUnpinned) != 0:
		return badge{toneBad, text}
	case status&(api.StatusQueued|api.StatusPinning|api.StatusUnpinning) != 0:
		return badge{toneInfo, text}
	}
	return badge{toneNeutral, text}
}

func peerBadge(state api.PeerState) badge {
	switch {
	case state == api.PeerUp:
		return badge{toneGood, "up"}
	case state == api.PeerSuspect:
		return badge{toneWarn, "suspect"}
	case state.Lost():
		return badge{toneBad, strings.ReplaceAll(string(state), "_", " ")}
	}
	return badge{toneNeutral, "unknown"}
}

func healthBadge(status api.HealthStatus) badge {
	tones := map[api.HealthStatus]tone{api.HealthHealthy: toneGood, api.HealthUnknown: toneNeutral, api.HealthCritical: toneBad}
	return badge{cmp.Or(tones[status], toneWarn), string(status)}
}

func webhookBadge(state api.WebhookState) badge {
	tones := map[api.WebhookState]tone{api.WebhookActive: toneGood, api.WebhookFailing: toneBad}
	return badge{cmp.Or(tones[state], toneNeutral), string(state)}
}

func eventBadge(kind api.EventType) badge {
	tones := map[api.EventType]tone{api.EventPinAccepted: toneInfo, api.EventPinPinned: toneGood, api.EventPinFailed: toneBad}
	return badge{cmp.Or(tones[kind], toneNeutral), strings.TrimPrefix(string(kind), "pin.")}
}

// meter is a bar that shows how much of a limit is used.
type meter struct {
	Percent float64 // 0 to 100
	Label   string
	Tone    tone
}

func newMeter(used, limit uint64) meter {
	percent := 100 * float64(used) / float64(max(limit, 1))
	m := meter{Percent: min(percent, 100), Label: fmt.Sprintf("%.0f%%", percent), Tone: toneInfo}
	switch {
	case percent >= 95:
		m.Tone = toneBad
	case percent >= 80:
		m.Tone = toneWarn
	case percent > 0 && percent < 1:
		m.Percent, m.Label = 1, "<1%"
	}
	return m
}
