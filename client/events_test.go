package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func eventID(index uint64) api.EventID { return api.EventID{Cluster: 1, Index: index} }

func eventText(index uint64) string {
	return fmt.Sprintf("id: %s\nevent: pin.pinned\ndata: {\"id\":\"%[1]s\",\"type\":\"pin.pinned\"}\n\n", eventID(index))
}

// eventServer returns the URL of a peer that answers GET /events by the index of the cursor.
func eventServer(t *testing.T, bodies map[uint64]string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/capabilities" {
			fmt.Fprint(w, `{"routes":[{"method":"GET","path":"/events","parameters":["after"]}]}`)
			return
		}
		after, _ := api.ParseEventID(r.URL.Query().Get("after"))
		body, expected := bodies[after.Index]
		if !expected {
			http.Error(w, "", http.StatusTeapot)
		}
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// The client resumes on the next address from the last complete message, which may be a heartbeat.
func TestEventsResume(t *testing.T) {
	cursor := func(index uint64) string { return "id: " + eventID(index).String() + "\n\n" }
	c, err := client.New(client.Config{Addrs: []string{
		eventServer(t, map[uint64]string{
			0: cursor(1) + eventText(2) + ": comment\n\n" + cursor(5) + strings.TrimSuffix(eventText(6), "\n"),
			7: cursor(7) + "event: error\ndata: {\"reason\":\"gone\",\"message\":\"too old\"}\n\n"}),
		eventServer(t, map[uint64]string{
			5: cursor(5) + strings.ReplaceAll(eventText(6), "\n", "\r\n") + eventText(7) + "event: error\ndata: {\"reason\":\"no_leader\"}\n\n"}),
	}})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	options := client.EventOptions{
		Connected:    func(after api.EventID) { got = append(got, fmt.Sprint("after ", after.Index)) },
		Disconnected: func(err error) { got = append(got, string(api.CodeOf(err))) },
	}
	for event, err := range c.Events(t.Context(), api.EventQuery{}, options) {
		got = append(got, fmt.Sprint(event.ID.Index, api.CodeOf(err)))
	}
	if want := []string{"after 1", "2", "unavailable", "after 5", "6", "7", "no_leader", "after 7", "0gone"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
