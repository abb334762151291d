package target_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
)

// resetConn is a connection that the server has reset. What the server sent before is still readable.
type resetConn struct{ net.Conn }

func (resetConn) Write([]byte) (int, error) { return 0, syscall.ECONNRESET }

func TestS3RefusalDuringUpload(t *testing.T) {
	const body = "<Error><Code>QuotaExceeded</Code></Error>"
	for want, response := range map[string]string{
		"the target is full": fmt.Sprintf("HTTP/1.1 403 Forbidden\r\nContent-Length: %d\r\n\r\n%s", len(body), body),
		"unreachable":        "",
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // ends the connections
			to := mustOpen(t, target.Config{Location: location, AccessKey: "key", SecretKey: "secret"})
			target.DialWith(to, func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				time.AfterFunc(time.Millisecond, func() {
					_, _ = io.WriteString(far, response)
					_ = far.Close()
				})
				return resetConn{near}, nil
			})
			pack := bytes.NewReader(make([]byte, 1<<20))
			targettest.WantError(t, to.Put(t.Context(), "a", pack, pack.Size()), want)
		})
	}
}
