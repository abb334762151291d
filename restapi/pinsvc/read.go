package pinsvc

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

const (
	defaultLimit = 10
	maxLimit     = 1000
)

// readPin parses a pin request into its body, its options and an idempotency ID.
func readPin(w http.ResponseWriter, r *http.Request) (body pinBody, options api.PinOptions, id string, err error) {
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	var tooLarge *http.MaxBytesError
	if errors.As(err, &tooLarge) {
		return body, options, "", api.Errorf(api.CodeTooLarge, "the body is larger than %d bytes", maxBody)
	}
	if err != nil {
		return body, options, "", api.Errorf(api.CodeInvalid, "read the body: %w", err)
	}
	if body, err = decodePin(data); err != nil {
		return body, options, "", api.Errorf(api.CodeInvalid, "the body is not a valid pin object: %w", err)
	}
	if options, err = body.options(); err != nil {
		return body, options, "", err
	}
	if err := body.checkIgnored(w.Header(), data); err != nil {
		return body, options, "", err
	}
	id, err = requestID(r, body)
	return body, options, id, err
}

// decodePin decodes a pin object, whose cid may be a pasted link to a CID.
func decodePin(data []byte) (body pinBody, cause error) {
	if cause = json.Unmarshal(data, &body); cause == nil {
		return body, nil
	}
	var linked struct {
		pinBody
		Link string `json:"cid"`
	}
	err := json.Unmarshal(data, &linked)
	if err == nil {
		linked.Cid, err = reported.Cid(linked.Link)
	}
	if err != nil {
		return body, cause
	}
	return linked.pinBody, nil
}

// parseList parses the parameters of GET /pins.
func parseList(r *http.Request) (api.PinSearch, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return api.PinSearch{}, api.Errorf(api.CodeInvalid, "invalid query string: %w", err)
	}
	q := api.PinSearch{Name: values.Get("name"), Limit: defaultLimit}
	if utf8.RuneCountInString(q.Name) > maxName {
		return q, api.Errorf(api.CodeInvalid, "parameter name: longer than %d characters", maxName)
	}
	for _, text := range splitLists(values["cid"]) {
		c, err := api.ParseCid(text)
		if err != nil {
			return q, api.Errorf(api.CodeInvalid, "parameter cid: %w", err)
		}
		if !slices.Contains(q.Cids, c) {
			q.Cids = append(q.Cids, c)
		}
	}
	if q.Match, err = oneOf("match", values.Get("match"), api.MatchExact, api.MatchIExact, api.MatchPartial, api.MatchIPartial); err != nil {
		return q, err
	}
	for _, text := range splitLists(values["status"]) {
		status, err := oneOf("status", text, api.ServiceStatuses...)
		if err != nil {
			return q, err
		}
		q.Statuses = append(q.Statuses, status)
	}
	if len(q.Statuses) == 0 {
		q.Statuses = []api.ServiceStatus{api.ServicePinned}
	}
	if q.Before, err = parseTime("before", values.Get("before")); err != nil {
		return q, err
	}
	if q.After, err = parseTime("after", values.Get("after")); err != nil {
		return q, err
	}
	if text := values.Get("limit"); text != "" {
		q.Limit, err = strconv.Atoi(text)
		if err != nil || q.Limit < 1 || q.Limit > maxLimit {
			return q, api.Errorf(api.CodeInvalid, "parameter limit: %q is not a number from 1 to %d", text, maxLimit)
		}
	}
	if text := values.Get("meta"); text != "" {
		if err := json.Unmarshal([]byte(text), &q.Meta); err != nil {
			return q, api.Errorf(api.CodeInvalid, "parameter meta: %q is not a JSON object of strings: %w", text, err)
		}
	}
	addMeta(&q, values)
	return q, nil
}

// addMeta parses meta[KEY]=VALUE, the form sent by JavaScript clients generated from the
// specification. Ignoring it would select every pin.
func addMeta(q *api.PinSearch, values url.Values) {
	for name, given := range values {
		key, ok := strings.CutPrefix(name, "meta[")
		if key, closed := strings.CutSuffix(key, "]"); ok && closed {
			if q.Meta == nil {
				q.Meta = map[string]string{}
			}
			q.Meta[key] = given[0]
		}
	}
}

// splitLists flattens comma-separated lists and drops empty items.
func splitLists(values []string) []string {
	var out []string
	for _, value := range values {
		for item := range strings.SplitSeq(value, ",") {
			if item != "" {
				out = append(out, item)
			}
		}
	}
	return out
}

// oneOf checks that text is one of words. The first word is the default.
func oneOf[T ~string](name, text string, words ...T) (T, error) {
	if text == "" {
		return words[0], nil
	}
	if slices.Contains(words, T(text)) {
		return T(text), nil
	}
	var all []string
	for _, word := range words {
		all = append(all, string(word))
	}
	return "", api.Errorf(api.CodeInvalid, "parameter %s: %q is not one of %s", name, text, strings.Join(all, ", "))
}

func parseTime(name, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return at, api.Errorf(api.CodeInvalid, "parameter %s: %q is not a time such as 2030-01-31T12:00:00Z", name, text)
	}
	return at, nil
}
