package telemetry

import (
	"io"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
)

// WriteText writes what Handler serves, in Prometheus's text format.
func (m *Metrics) WriteText(w io.Writer) error {
	families, err := prometheus.Gatherers{m.registry, prometheus.GathererFunc(gatherProcess)}.Gather()
	if len(families) == 0 {
		return err
	}
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
			return err
		}
	}
	return nil
}
