package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// errOnlyLeaderless is the cause of CheckReady's error if the peer lacks nothing but a leader.
var errOnlyLeaderless = errors.New("no leader")

// peerProbeTimeout is how long another peer has to say that it is ready.
const peerProbeTimeout = 2 * time.Second

// CheckServing returns nil if requests should go to the peer running in dir: it can accept writes,
// or it only lacks a leader and no peer at the given REST URLs can accept writes either.
func CheckServing(ctx context.Context, dir string, peers []string) error {
	if len(peers) == 0 {
		return errors.New("name the other peers with --peers URL, or use 'health ready'")
	}
	urls := make([]*url.URL, len(peers))
	for i, text := range peers {
		at, err := url.Parse(text)
		if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Port() == "" || at.User != nil {
			return errors.New("--peers takes a URL with a port and without credentials, such as http://holdfast-peers:9094")
		}
		urls[i] = at
	}
	notReady := CheckReady(ctx, dir)
	if !errors.Is(notReady, errOnlyLeaderless) {
		return notReady
	}
	if err := checkNoneReady(ctx, urls); err != nil {
		return errors.Join(notReady, err)
	}
	return nil
}

// checkNoneReady asks every address of the URLs' hosts in parallel.
func checkNoneReady(ctx context.Context, urls []*url.URL) error {
	var targets []string
	for _, at := range urls {
		hosts, err := net.DefaultResolver.LookupHost(ctx, at.Hostname())
		if err != nil {
			return fmt.Errorf("find the other peers: %w", err)
		}
		for _, host := range hosts {
			target := at.JoinPath("health/ready")
			target.Host = net.JoinHostPort(host, at.Port())
			targets = append(targets, target.String())
		}
	}
	results := make([]error, len(targets))
	var probes sync.WaitGroup
	for i, target := range targets {
		probes.Go(func() { results[i] = checkNotReady(ctx, target) })
	}
	probes.Wait()
	return errors.Join(append(results, ctx.Err())...)
}

// checkNotReady returns nil if the peer is unreachable or says that it is not ready.
func checkNotReady(ctx context.Context, target string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	// As in the probes of Kubernetes, certificates are not verified: they do not name the pods'
	// addresses, and the request has no credentials.
	client := http.Client{Timeout: peerProbeTimeout,
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	response, err := client.Do(request)
	var failed *net.OpError
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &failed) && failed.Op == "dial":
		return nil
	case err != nil:
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		return fmt.Errorf("%s answers %s", target, response.Status)
	}
	return nil
}
