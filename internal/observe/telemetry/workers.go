package telemetry

import (
	"github.com/holdfast-ipfs/holdfast/api"
)

func eachWorker(read func(api.Worker, emit)) func(Snapshot, emit) {
	return func(s Snapshot, emit emit) {
		for _, w := range s.Workers {
			read(w, emit)
		}
	}
}

var workerDefs = []metricDef{
	{"holdfast_worker_failing", gauge, "1 if the last round of a background worker failed; 'cluster-ctl workers' shows the error.", []string{"worker"},
		eachWorker(func(w api.Worker, emit emit) { emit(oneIf(w.State == api.WorkerFailing), w.Name) })},
	{"holdfast_worker_rounds_total", counter, "Rounds of a background worker by result: succeeded or failed.", []string{"worker", "result"},
		eachWorker(func(w api.Worker, emit emit) {
			emit(float64(w.Successes), w.Name, "succeeded")
			emit(float64(w.Failures), w.Name, "failed")
		})},
	{"holdfast_worker_last_success_timestamp_seconds", gauge, "Unix time of a background worker's last successful round; " +
		"absent without one, or if the worker is stopped.", []string{"worker"},
		eachWorker(func(w api.Worker, emit emit) {
			if !w.LastSuccess.IsZero() && w.State != api.WorkerStopped {
				emit(float64(w.LastSuccess.Unix()), w.Name)
			}
		})},
}
