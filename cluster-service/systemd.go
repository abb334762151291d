package main

import (
	"context"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfast-ipfs/holdfast/api"
)

// statusInterval is how often the status is sent to systemd.
const statusInterval = 10 * time.Second

// notifier reports the peer's state to systemd. READY=1 means that the peer is serving. Whether it
// can accept writes also depends on other machines, so that is reported as STATUS.
type notifier struct {
	ready     <-chan struct{} // closed when the peer is serving
	readiness func(context.Context) api.Readiness
	alive     func(context.Context) error // probes the peer through its admin socket
	watchdog  time.Duration               // systemd's watchdog timeout; 0: disabled
	send      func(state string) error
}

// run sends notifications until ctx is cancelled.
func (n notifier) run(ctx context.Context) error {
	if err := n.serve(ctx); err != nil {
		return err
	}
	return n.send(sd.SdNotifyStopping)
}

func (n notifier) serve(ctx context.Context) error {
	interval := statusInterval
	if n.watchdog > 0 {
		interval = min(interval, n.watchdog/4)
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	ready := n.ready
	for {
		if err := n.report(ctx, ready == nil); err != nil {
			return err
		}
		select {
		case <-ready:
			ready = nil
			if err := n.send(sd.SdNotifyReady); err != nil {
				return err
			}
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// report sends the status, and pings the watchdog if the peer responds.
func (n notifier) report(ctx context.Context, served bool) error {
	status := "ready"
	if err := n.readiness(ctx).Err(); err != nil {
		status = err.Error()
	}
	if err := n.send("STATUS=" + status); err != nil || n.watchdog == 0 || !served || ctx.Err() != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, n.watchdog/4)
	defer cancel()
	if n.alive(bounded) != nil {
		return nil // skip this ping; the watchdog fires only if later probes fail too
	}
	return n.send(sd.SdNotifyWatchdog)
}
