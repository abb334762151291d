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

// Account is the folder in which a pod finds what it shows to Kubernetes.
const Account = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	// patience is how long Kubernetes may not be there: every restart of a pod waits
	// for the answer.
	patience  = 10 * time.Second
	maxAnswer = 4 << 20
)

// Pod is one of a StatefulSet, as it asks Kubernetes.
type Pod struct {
	Name    string `json:"name"`    // such as holdfast-4
	API     string `json:"api"`     // host:port of Kubernetes
	Account string `json:"account"` // folder with the files token, namespace and ca.crt
}

// statefulSet is what has to be known of one.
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

// dropped says whether a StatefulSet has no place for a pod while it has some for
// others. Without any the deployment is stopped or deleted, and nobody would be left to
// take what the pod has.
func (s statefulSet) dropped(ordinal int) (bool, error) {
	if s.Spec.Replicas == nil {
		return false, errors.New("the answer names no replicas")
	}
	first, n := s.Spec.Ordinals.Start, *s.Spec.Replicas
	return s.Metadata.DeletionTimestamp == "" && n > 0 && (ordinal < first || ordinal >= first+n), nil
}

// ScaledDown asks Kubernetes whether the pod's StatefulSet was scaled down so that this
// pod does not come back. An error: that cannot be known.
func (p Pod) ScaledDown(ctx context.Context) (bool, error) {
	at := strings.LastIndexByte(p.Name, '-')
	ordinal, err := strconv.Atoi(p.Name[at+1:])
	if at < 1 || err != nil || ordinal < 0 {
		return false, fmt.Errorf("%q is not the name of a pod of a StatefulSet; the variable POD_NAME has to have it", p.Name)
	}
	set, err := p.ask(ctx, p.Name[:at])
	if err != nil {
		return false, fmt.Errorf("ask Kubernetes for the StatefulSet %s: %w", p.Name[:at], err)
	}
	return set.dropped(ordinal)
}

// ask gets a StatefulSet, and tries for a while where that may help.
func (p Pod) ask(ctx context.Context, name string) (statefulSet, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client, err := p.client()
	if err != nil {
		return statefulSet{}, err
	}
	defer client.CloseIdleConnections()
	for again := backoff.New(time.Second/4, 2*time.Second); ; {
		set, final, err := p.get(ctx, client, name)
		if err == nil || final || !again.Wait(ctx) {
			return set, err
		}
	}
}

// client trusts Kubernetes alone.
func (p Pod) client() (*http.Client, error) {
	if p.API == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST is not set: this is no pod")
	}
	authority, err := os.ReadFile(filepath.Join(p.Account, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s holds no certificate", filepath.Join(p.Account, "ca.crt"))
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}, Timeout: patience / 2}, nil
}

// get asks once. final: another time would end in the same way.
func (p Pod) get(ctx context.Context, client *http.Client, name string) (set statefulSet, final bool, err error) {
	namespace, err := os.ReadFile(filepath.Join(p.Account, "namespace"))
	if err != nil {
		return set, true, err
	}
	token, err := os.ReadFile(filepath.Join(p.Account, "token")) // it is replaced now and then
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
		var stranger *tls.CertificateVerificationError
		return set, errors.As(err, &stranger), err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		passes := response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusTooManyRequests
		return set, !passes, fmt.Errorf("it answered %s", response.Status)
	}
	return set, false, json.NewDecoder(io.LimitReader(response.Body, maxAnswer)).Decode(&set)
}
