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
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// The admin socket has mode 0600, so only the peer's user and root can connect. It serves
// `cluster-service token`, `health`, `config` and `state`.

// longestSocket is what a unix socket's path may take everywhere (108 bytes
// with its end on Linux, 104 on others).
const longestSocket = 100

// openSocket returns a path to the admin socket in a peer's folder that is
// short enough, valid until it is closed. Where the folder's own is too long,
// the path goes through a descriptor of the folder. It is never in a folder of
// others, who could put a socket of theirs there and hand out forged tokens.
func openSocket(dir string) (path string, closePath func() error, err error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return "", nil, err
	}
	path = filepath.Join(absolute, datadir.SocketFile)
	if len(path) <= longestSocket {
		return path, func() error { return nil }, nil
	}
	opened, err := os.Open(absolute)
	if err != nil {
		return "", nil, err
	}
	path = fmt.Sprintf("/proc/self/fd/%d/%s", opened.Fd(), datadir.SocketFile)
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return "", nil, errors.Join(api.Errorf(api.CodeInvalid, "the path of the peer's folder is too long for its socket (%d bytes; %d are possible): choose a shorter --dir", len(absolute), longestSocket-len(datadir.SocketFile)-1), opened.Close())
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
		return api.Errorf(api.CodeForbidden, "the peer's socket in %s is served by user %d, who does not own the folder; if that is the peer's user, run the command as that user", dir, uid)
	}
	return nil
}

func mayServe(uid, owner, caller uint32) bool { return uid == 0 || uid == owner || uid == caller }

type tokenQuery struct {
	TTL time.Duration `json:"ttl"` // nanoseconds
}

// AskToken asks the running peer of a folder for a join token.
func AskToken(ctx context.Context, dir string, ttl time.Duration) (join.TokenAnswer, error) {
	var answer join.TokenAnswer
	body, err := json.Marshal(tokenQuery{TTL: ttl})
	if err != nil {
		return answer, err
	}
	return answer, askAdmin(ctx, dir, http.MethodPost, "/token", string(body), &answer)
}

// AskMount has the running peer of a folder mount its content below another, an absolute
// path; "" is that of its settings, or /.
func AskMount(ctx context.Context, dir, at string) (api.Mounts, error) {
	var answer api.Mounts
	return answer, askAdmin(ctx, dir, http.MethodPost, "/mount?"+url.Values{"folder": {at}}.Encode(), "", &answer)
}

// AskUnmount has it take that away.
func AskUnmount(ctx context.Context, dir string) error {
	return askAdmin(ctx, dir, http.MethodPost, "/unmount", "", nil)
}

// AskAlive says whether a peer runs in a folder, and answers.
func AskAlive(ctx context.Context, dir string) error {
	return askAdmin(ctx, dir, http.MethodGet, "/health", "", nil)
}

// AskReady says whether the running peer of a folder can take writes, and if
// not, why.
func AskReady(ctx context.Context, dir string) error {
	return askAdmin(ctx, dir, http.MethodGet, "/health/ready", "", nil)
}

// askAdmin asks the peer of a folder and decodes its answer.
func askAdmin(ctx context.Context, dir, method, path, body string, into any) error {
	response, err := sendAdmin(ctx, dir, method, path, strings.NewReader(body))
	if err != nil {
		return err
	}
	return readAnswer(response, into)
}

// readAnswer decodes an answer; into nothing if there is nowhere.
func readAnswer(response *http.Response, into any) error {
	defer response.Body.Close()
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		return fmt.Errorf("read the peer's answer: %w", err)
	}
	return nil
}

// sendAdmin asks the peer of a folder. The caller closes the answer's body; an
// answer that is an error is returned as that.
func sendAdmin(ctx context.Context, dir, method, path string, body io.Reader) (*http.Response, error) {
	socket, closePath, err := openSocket(dir)
	if err != nil {
		return nil, err
	}
	defer closePath()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var dialer net.Dialer
			c, err := dialer.DialContext(ctx, "unix", socket)
			if err != nil {
				return nil, err
			}
			if err := checkServer(c, dir); err != nil {
				return nil, errors.Join(err, c.Close())
			}
			return c, nil
		}}}
	request, err := http.NewRequestWithContext(ctx, method, "http://peer"+path, body)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if api.CodeOf(err) == api.CodeForbidden {
		return nil, err
	}
	if end, ok := datadir.LastEnd(dir); err != nil && ok {
		return nil, api.Errorf(api.CodeUnavailable, "no peer is running in %s: the last one ended by itself at %s: %s", dir, end.At.Format(time.RFC3339), end.Reason)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "no peer is running in %s (or it belongs to another user): %w", dir, err)
	}
	if response.StatusCode < 300 {
		return response, nil
	}
	defer response.Body.Close()
	var refused struct {
		Message string   `json:"message"`
		Reason  api.Code `json:"reason"`
	}
	if err := json.NewDecoder(response.Body).Decode(&refused); err != nil {
		return nil, fmt.Errorf("the peer answered %s", response.Status)
	}
	return nil, &api.Error{Code: refused.Reason, Message: refused.Message}
}
