package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

const uploadURLLifetime = 10 * time.Minute

type service struct {
	config client.Config // without credentials
	admin  *client.Client
	plan   plan
	log    *slog.Logger
}

func newService(peers []string, adminToken string, p plan, log *slog.Logger) (*service, error) {
	// One HTTP client lets the clients of all customers share connections.
	s := &service{config: client.Config{Addrs: peers, Timeout: 30 * time.Second, HTTPClient: &http.Client{}}, plan: p, log: log}
	var err error
	s.admin, err = s.connect(adminToken)
	return s, err
}

func (s *service) connect(token string) (*client.Client, error) {
	config := s.config
	config.Token = token
	return client.New(config)
}

// customer returns a client with the token of the request. The cluster checks that token and confines
// the client to its namespace, so the service needs no access rules of its own.
func (s *service) customer(r *http.Request) (*client.Client, error) {
	token, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	// Without a token, a peer that is open on loopback would treat the customer as an administrator.
	if !isBearer || !strings.HasPrefix(token, api.TokenPrefix) {
		return nil, api.Errorf(api.CodeUnauthorized, "send the token from POST /signup as 'Authorization: Bearer TOKEN'")
	}
	return s.connect(token)
}

func (s *service) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /signup", endpoint(s.log, s.signUp))
	mux.Handle("POST /uploads", endpoint(s.log, s.createUpload))
	mux.Handle("GET /invoices", endpoint(s.log, s.invoices))
	return mux
}

type account struct {
	Customer string `json:"customer"`
	Token    string `json:"token"`
}

// signUp creates a namespace with the plan's quota, and a token for it.
func (s *service) signUp(r *http.Request) (account, error) {
	name := "c-" + strings.ToLower(rand.Text())
	quota := api.NamespaceChange{MaxBytes: &s.plan.maxBytes, MaxPending: &s.plan.maxPending,
		MaxRate: &s.plan.maxRate, MaxReplication: &s.plan.maxReplication}
	if _, err := s.admin.CreateNamespace(r.Context(), name, quota); err != nil {
		return account{}, err
	}
	token, err := s.admin.CreateToken(r.Context(), api.Token{Namespace: name, Name: "signup",
		Scopes: api.NewScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd)})
	if err != nil {
		// This also removes a token whose response was lost.
		if err := s.admin.RemoveNamespace(context.WithoutCancel(r.Context()), name, false); err != nil {
			s.log.Error("cannot remove an unused namespace", "namespace", name, "error", err)
		}
		return account{}, err
	}
	return account{Customer: name, Token: token.Secret}, nil
}

// createUpload returns a URL to which a browser can post one file. The content goes straight to a peer.
func (s *service) createUpload(r *http.Request) (api.UploadURL, error) {
	customer, err := s.customer(r)
	if err != nil {
		return api.UploadURL{}, err
	}
	params := api.NewAddParams()
	params.Name, params.MaxSize = r.URL.Query().Get("name"), s.plan.maxUploadBytes
	return customer.CreateUploadURL(r.Context(), params, uploadURLLifetime)
}

// endpoint serves the result of a function as JSON. Errors keep the status that the cluster gave them.
func endpoint[T any](log *slog.Logger, serve func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result, err := serve(r)
		if err != nil {
			status, message := api.CodeOf(err).HTTPStatus(), err.Error()
			if status >= http.StatusInternalServerError { // the details are for the operator
				log.Error("request failed", "route", r.Pattern, "error", err)
				message = "the service is unavailable; try again later"
			}
			http.Error(w, message, status)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store") // tokens and upload URLs are secrets
		_ = json.NewEncoder(w).Encode(result)       // fails only if the customer has disconnected
	}
}
