package restapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// The warnings precede the handler, so the listings fail before they need a service.
func TestParametersThatAnotherOverrides(t *testing.T) {
	server, pin := serve(t, exampleService()), "POST /pins/"+cidA.String()
	for request, want := range map[string]string{
		pin + "?replication=3&replication-min=1&replication-max=2":           refused + `these parameters have no effect with replication ("replication-max", "replication-min")`,
		pin + "?replication=3&replication-min=0&replication-max=3":           "",
		pin + "?replication-min=1&replication-max=2&expire-in=1h":            "",
		pin + "?expire-in=1h&expire-at=2100-01-01":                           refused + `these parameters have no effect with expire-at ("expire-in")`,
		pin + "?shard-size=1MiB&shard=false":                                 `without shard or erasure ("shard-size")`,
		pin + "?shard-size=1MiB&shard=true":                                  "",
		pin + "?shard-size=1MiB&erasure=2%2B1":                               "",
		pin + "?shard-size=104857600":                                        "",
		"POST /add?partial=true":                                             `without format=car ("partial")`,
		"POST /add?partial=true&format=car":                                  "",
		"POST /upload-urls?no-pin=true&name=a":                               ": name.",
		"POST /upload-urls?format=car&chunker=buzhash":                       ": chunker.",
		"POST /upload-urls?only-hash=true&max-size=1MiB":                     "",
		"GET /allocations?created-after=never&count=true&limit=1&size=true":  `with count ("limit", "size")`,
		"GET /allocations?created-after=never&count=false&limit=1&size=true": "",
		"GET /pins?created-after=never&count=true&after=" + cidA.String():    `with count ("after")`,
		"GET /events?follow=false&oldest=true&after=x":                       `with after ("oldest")`,
	} {
		method, target, _ := strings.Cut(request, " ")
		if got := warningsFor(t, method, server+target, nil, nil); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got the warnings %q, want %q", request, got, want)
		}
	}
}

func TestErasureMinSizeWithoutACode(t *testing.T) {
	for _, test := range []struct {
		query  string
		stored api.Erasure
		warned bool
	}{{"erasure-min-size=1GiB", "", true}, {"erasure-min-size=1GiB", "4+2", false}, {"erasure-min-size=0", "", false}, {"erasure=off", "", false}} {
		change := func(name string, _ api.NamespaceChange) (api.Namespace, error) {
			return api.Namespace{Name: name, Erasure: test.stored, ErasureMinSize: 1 << 30}, nil
		}
		for _, method := range []string{"POST", "PATCH"} {
			w := askTenancy(&fake.Tenancy{OnCreateNamespace: change, OnUpdateNamespace: change}, method, "/namespaces/acme?"+test.query, "")
			if got := warningsOf(w.Result()); w.Code != 200 || strings.Contains(got, "erasure-min-size has no effect") != test.warned {
				t.Errorf("%s %+v: %d %s, warnings %q", method, test, w.Code, w.Body, got)
			}
		}
	}
}

func TestUnusedFieldsOfAPinLine(t *testing.T) {
	const listed = `"type":"pin","allocations":["p"],"timestamp":"2026-01-01T00:00:00Z","revision":7,"bytes":1`
	for fields, want := range map[string]string{
		`"name":"a","force":true`:                                      "",
		`"namespace":"acme"`:                                           `(\"namespace\")`,
		`"Namespace": "acme"`:                                          `(\"namespace\")`,
		`"namespace":"default"`:                                        "",
		`"namespace":"acme","metadata":{"namespace":"default"}`:        `(\"namespace\")`,
		`"metadata":{"namespace":"acme","revision":"1"}`:               "",
		`"allocations":["p"],"revision":7,"confirm":"t"`:               `(\"allocations\", \"confirm\", \"revision\")`,
		`"allocations":[],"reference":null,"namespace":"","blocks": 0`: "",
		listed:                         "",
		listed + `,"namespace":"acme"`: `(\"namespace\")`,
	} {
		_, got := ask(t, &fake.Service{OnBulk: echo(nil)}, "POST", "/pins", "application/x-ndjson", fmt.Sprintf(`{"cid":%q,%s}`, cidA, fields))
		fails := want != "" && !strings.Contains(fields, listed) // a listing may be copied to another namespace
		if strings.Contains(got, `"error"`) != fails || !strings.Contains(got, want) || want == "" && strings.Contains(got, "warning") {
			t.Errorf("%s: got %s, want the warning %s", fields, got, want)
		}
	}
}
