package httpserver

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
)

// Otherwise an add that a frozen disk has held up pins its content long after the client has given up.
func TestDisconnectAfterAFormCancelsItsRequest(t *testing.T) {
	const form = "--b\r\n\r\ncontent\r\n--b--\r\n"
	for split := 1; split < len(form); split++ {
		synctest.Test(t, func(t *testing.T) {
			parsed := make(chan context.Context, 1)
			p := inMemory(t, false, func(_ http.ResponseWriter, r *http.Request) {
				parts, err := r.MultipartReader()
				for err == nil {
					_, err = parts.NextPart()
				}
				if err != io.EOF {
					t.Errorf("split at %d: %v", split, err)
				}
				parsed <- r.Context()
				<-t.Context().Done()
			})
			c := p.dial()
			send(t, c, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\nContent-Type: multipart/form-data; boundary=b\r\n\r\n")
			for _, chunk := range []string{form[:split], form[split:]} {
				send(t, c, fmt.Sprintf("%x\r\n%s\r\n", len(chunk), chunk))
			}
			go func() { _, _ = io.WriteString(c, "0\r\n\r\n") }() // it blocks until the server reads it
			ctx := <-parsed
			if synctest.Wait(); ctx.Err() != nil {
				t.Fatalf("split at %d: the request was cancelled while its client waited", split)
			}
			c.Close()
			if synctest.Wait(); ctx.Err() == nil {
				t.Errorf("split at %d: the request outlives its connection", split)
			}
		})
	}
}
