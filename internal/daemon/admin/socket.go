package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// The admin socket has mode 0600, so only the peer's user and root can connect. It serves
// `cluster-service` commands such as `token`, `health`, `config`, `state` and `mount`.

// maxSocketPath is the longest socket path used, in bytes. It is below the limit of every platform
// (108 on Linux, 104 elsewhere).
const maxSocketPath = 100

// openSocket returns a short enough path to the admin socket, valid until closePath. For a long
// dir, it goes through a file descriptor. A shared directory such as /tmp is never used, because
// another user could place a socket there and hand out forged tokens.
func openSocket(dir string) (path string, closePath func() error, err error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return "", nil, err
	}
	path = filepath.Join(absolute, datadir.SocketFile)
	if len(path) <= maxSocketPath {
		return path, func() error { return nil }, nil
	}
	opened, err := os.Open(absolute)
	if err != nil {
		return "", nil, err
	}
	path = fmt.Sprintf("/proc/self/fd/%d/%s", opened.Fd(), datadir.SocketFile)
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return "", nil, errors.Join(api.Errorf(api.CodeInvalid, "the data directory's path is too long for the admin socket (%d bytes, maximum %d): "+
			"choose a shorter --dir", len(absolute), maxSocketPath-len(datadir.SocketFile)-1), opened.Close())
	}
	return path, opened.Close, nil
}

// checkServer makes sure that the process behind the socket runs as the caller, as the owner
// of the data directory, or as root. A Kubernetes volume belongs to root, and the peer
// writes to it through its group; other members of that group are not trusted.
func checkServer(c net.Conn, dir string) error {
	uid, known, err := peerUser(c)
	if err != nil || !known {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if ok && !mayServe(uid, owner.Uid, uint32(os.Geteuid())) {
		return api.Errorf(api.CodeForbidden, "the admin socket in %s is served by user %d, who does not own the directory; "+
			"if that is the peer's user, run the command as that user", dir, uid)
	}
	return nil
}

func mayServe(uid, owner, caller uint32) bool { return uid == 0 || uid == owner || uid == caller }

type tokenRequest struct {
	TTL time.Duration `json:"ttl"` // nanoseconds
}

// CreateToken requests a join token from the peer running in dir.
func CreateToken(ctx context.Context, dir string, ttl time.Duration) (join.IssuedToken, error) {
	var out join.IssuedToken
	body, err := json.Marshal(tokenRequest{TTL: ttl})
	if err != nil {
		return out, err
	}
	return out, call(ctx, dir, http.MethodPost, "/token", string(body), &out)
}

// Mount makes the peer running in dir mount its content under the absolute path at. An empty path
// means the configured one, or /.
func Mount(ctx context.Context, dir, at string) (api.Mounts, error) {
	var out api.Mounts
	return out, call(ctx, dir, http.MethodPost, "/mount?"+url.Values{"folder": {at}}.Encode(), "", &out)
}

// Unmount makes the peer running in dir unmount the file systems that Mount created.
func Unmount(ctx context.Context, dir string) error {
	return call(ctx, dir, http.MethodPost, "/unmount", "", nil)
}

// CheckAlive returns nil if a peer runs in dir and responds.
func CheckAlive(ctx context.Context, dir string) error {
	return call(ctx, dir, http.MethodGet, "/health", "", nil)
}

// CheckReady returns nil if the peer running in dir can accept writes.
func CheckReady(ctx context.Context, dir string) error {
	return call(ctx, dir, http.MethodGet, "/health/ready", "", nil)
}

// call sends a request to the peer running in dir and decodes the response.
func call(ctx context.Context, dir, method, path, body string, into any) error {
	response, err := send(ctx, dir, method, path, strings.NewReader(body))
	if err != nil {
		return err
	}
	return decodeResponse(response, into)
}

// decodeResponse decodes and closes a response. into may be nil.
func decodeResponse(response *http.Response, into any) error {
	defer response.Body.Close()
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		return fmt.Errorf("read the peer's response: %w", err)
	}
	return nil
}

// send sends a request and converts an error response to an error. The caller closes the body.
func send(ctx context.Context, dir, method, path string, body io.Reader) (*http.Response, error) {
	socket, closePath, err := openSocket(dir)
	if err != nil {
		return nil, err
	}
	defer closePath()
	return exchange(ctx, dir, method, path, body, func(ctx context.Context) (net.Conn, error) {
		var dialer net.Dialer
		c, err := dialer.DialContext(ctx, "unix", socket)
		if err != nil {
			return nil, err
		}
		if err := checkServer(c, dir); err != nil {
			return nil, errors.Join(err, c.Close())
		}
		return c, nil
	})
}

// exchange is send on a connection from dial.
func exchange(ctx context.Context, dir, method, path string, body io.Reader, dial func(context.Context) (net.Conn, error)) (*http.Response, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }}}
	request, err := http.NewRequestWithContext(ctx, method, "http://peer"+path, body)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if api.CodeOf(err) == api.CodeForbidden {
		return nil, err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, api.Errorf(api.CodeUnavailable, "the peer in %s did not answer in time; check whether it is suspended or its disk hangs: %w", dir, err)
	}
	if end, ok := datadir.LastExit(dir); err != nil && ok {
		return nil, api.Errorf(api.CodeUnavailable, "no peer is running in %s: the last one exited with an error at %s: %s",
			dir, end.At.Format(time.RFC3339), end.Reason)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "no peer is running in %s (or it belongs to another user): %w", dir, err)
	}
	if response.StatusCode < 300 {
		return response, nil
	}
	defer response.Body.Close()
	var refused struct {
		Message string       `json:"message"`
		Reason  api.Code     `json:"reason"`
		Reasons []api.Reason `json:"reasons"` // why the peer is not ready
	}
	if err := json.NewDecoder(response.Body).Decode(&refused); err != nil {
		if response.StatusCode == http.StatusNotFound {
			return nil, api.Errorf(api.CodeUnsupported, "the running peer is of an earlier release that cannot do this; restart it with this release")
		}
		return nil, fmt.Errorf("the peer responded with %s", response.Status)
	}
	refusal := &api.Error{Code: refused.Reason, Message: refused.Message}
	if len(refused.Reasons) == 1 && refused.Reasons[0].Name == api.AlertNoLeader {
		refusal.Err = errOnlyLeaderless
	}
	return nil, refusal
}

// Settings are the settings that a running peer uses. Secrets are masked.
type Settings struct {
	Lines    []config.Line `json:"lines"`
	Warnings []string      `json:"warnings,omitempty"`
}

// GetSettings returns the settings of the peer running in dir. Numbers are json.Number.
func GetSettings(ctx context.Context, dir string) (Settings, error) {
	response, err := send(ctx, dir, http.MethodGet, "/settings", nil)
	if err != nil {
		return Settings{}, err
	}
	defer response.Body.Close()
	var settings Settings
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&settings); err != nil {
		return Settings{}, fmt.Errorf("read the peer's response: %w", err)
	}
	return settings, nil
}
