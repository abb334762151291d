package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Account is the default directory of a pod's service account credentials.
const Account = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	// queryTimeout bounds all retries. It is short because every pod restart waits for the result.
	queryTimeout = 10 * time.Second
	maxResponse  = 4 << 20
)

// Pod identifies a pod of a StatefulSet and how it reaches the Kubernetes API.
type Pod struct {
	Name    string `json:"name"`    // such as holdfast-4
	API     string `json:"api"`     // host:port of the Kubernetes API
	Account string `json:"account"` // directory with the files token, namespace and ca.crt
}

// statefulSet has the fields of a StatefulSet that this package needs.
type statefulSet struct {
	Metadata struct {
		DeletionTimestamp string `json:"deletionTimestamp"`
	} `json:"metadata"`
	Spec struct {
		Replicas *int `json:"replicas"`
		Ordinals struct {
			Start int `json:"start"`
		} `json:"ordinals"`
	} `json:"spec"`
}

// excludes reports whether a scale-down removes the pod with this ordinal while other pods remain.
// It is false if the StatefulSet is being deleted or has no replicas, because no peer could take
// over the pins.
func (s statefulSet) excludes(ordinal int) (bool, error) {
	if s.Spec.Replicas == nil {
		return false, errors.New("the StatefulSet has no spec.replicas")
	}
	first, n := s.Spec.Ordinals.Start, *s.Spec.Replicas
	return s.Metadata.DeletionTimestamp == "" && n > 0 && (ordinal < first || ordinal >= first+n), nil
}

// ScaledDown reports whether the pod's StatefulSet was scaled down so that the pod will not come back.
func (p Pod) ScaledDown(ctx context.Context) (bool, error) {
	at := strings.LastIndexByte(p.Name, '-')
	ordinal, err := strconv.Atoi(p.Name[at+1:])
	if at < 1 || err != nil || ordinal < 0 {
		return false, fmt.Errorf("%q is not the name of a StatefulSet pod; set the variable POD_NAME to the pod's name", p.Name)
	}
	set, err := p.getWithRetry(ctx, p.Name[:at])
	if err != nil {
		return false, fmt.Errorf("get StatefulSet %s from Kubernetes: %w", p.Name[:at], err)
	}
	return set.excludes(ordinal)
}

// getWithRetry gets a StatefulSet, retrying transient errors until queryTimeout.
func (p Pod) getWithRetry(ctx context.Context, name string) (statefulSet, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	client, err := p.client()
	if err != nil {
		return statefulSet{}, err
	}
	defer client.CloseIdleConnections()
	for retry := backoff.New(time.Second/4, 2*time.Second); ; {
		set, final, err := p.get(ctx, client, name)
		if err == nil || final || !retry.Wait(ctx) {
			return set, err
		}
	}
}

// client returns an HTTP client that trusts only the Kubernetes CA.
func (p Pod) client() (*http.Client, error) {
	if p.API == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST is not set: not running in a pod")
	}
	authority, err := os.ReadFile(filepath.Join(p.Account, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s contains no certificate", filepath.Join(p.Account, "ca.crt"))
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}, Timeout: queryTimeout / 2}, nil
}

// get sends one request. final reports that a retry would not help.
func (p Pod) get(ctx context.Context, client *http.Client, name string) (set statefulSet, final bool, err error) {
	namespace, err := os.ReadFile(filepath.Join(p.Account, "namespace"))
	if err != nil {
		return set, true, err
	}
	token, err := os.ReadFile(filepath.Join(p.Account, "token")) // read each time: Kubernetes rotates it
	if err != nil {
		return set, true, err
	}
	target := url.URL{Scheme: "https", Host: p.API,
		Path: "/apis/apps/v1/namespaces/" + strings.TrimSpace(string(namespace)) + "/statefulsets/" + name}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return set, true, err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Accept", "application/json")
	response, err := client.Do(request)
	if err != nil {
		var untrusted *tls.CertificateVerificationError
		return set, errors.As(err, &untrusted), err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		transient := response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusTooManyRequests
		return set, !transient, fmt.Errorf("the API server returned %s", response.Status)
	}
	return set, false, json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(&set)
}
