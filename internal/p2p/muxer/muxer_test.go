package muxer

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// Data arrives even if the other end stalls for a while.
func TestOtherEndIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		client, err := New().NewConn(here, false, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		const text = "blocks of an add"
		written := make(chan error, 1)
		go func() {
			stream, err := client.OpenStream(t.Context())
			if err == nil {
				_, err = io.WriteString(stream, text)
			}
			written <- err
		}()
		time.Sleep(15 * time.Second)
		server, err := New().NewConn(there, true, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		stream, err := server.AcceptStream()
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(text))
		if _, err := io.ReadFull(stream, got); err != nil || string(got) != text {
			t.Errorf("%q arrived, %v", got, err)
		}
		if err := <-written; err != nil {
			t.Error(err)
		}
	})
}
