package sim

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// addBody adds a file through p, with the default replication.
func (c *Cluster) addBody(p *Peer, content io.Reader, timeout time.Duration) (root api.Cid, _ error) {
	var head, tail bytes.Buffer
	form := multipart.NewWriter(&head)
	if _, err := form.CreateFormFile("file", "file"); err != nil {
		return root, err
	}
	tail.WriteString("\r\n--" + form.Boundary() + "--\r\n")
	params := api.AddParams{PinOptions: replicas(2, 2), Format: "unixfs", Chunker: "size-262144", RawLeaves: true, CidVersion: 1, HashFun: "sha2-256"}
	err := c.use(p, timeout, func(ctx context.Context, proc *process) error {
		return proc.daemon.Adder().Add(ctx, multipart.NewReader(io.MultiReader(&head, content, &tail), form.Boundary()), params,
			func(out api.AddedOutput) error { root = out.Cid; return nil })
	})
	return root, err
}

// trickle yields a kilobyte each second until stop is closed.
type trickle struct {
	io.Reader
	stop chan struct{}
}

func (t trickle) Read(p []byte) (int, error) {
	select {
	case <-t.stop:
		return 0, io.EOF
	case <-time.After(time.Second):
		return t.Reader.Read(p[:min(len(p), 1<<10)])
	}
}

// A full cluster with garbage accepts adds again with no operator, whatever else is pending.
func TestFullClusterFreesItself(t *testing.T) {
	slow.Test(t)
	o := Options{Peers: 3, Embedded: true, Limits: Limits{PackBytes: 2 << 20}, Configure: func(c *config.Config) { c.IPFSStorageMax = 48 << 20 }}
	simulate(t, o, func(c *Cluster) {
		via, random := c.Leader(), rand.NewChaCha8([32]byte{1})
		c.Follower().Destroy()
		time.Sleep(time.Minute)
		stop, uploaded := make(chan struct{}), make(chan error, 1)
		go func() {
			source := rand.NewChaCha8([32]byte{2})
			_, err := c.addBody(via, io.MultiReader(io.LimitReader(source, 3<<20), trickle{source, stop}), time.Hour)
			uploaded <- err
		}()
		time.Sleep(time.Minute)
		add := func() (api.Cid, error) { return c.addBody(via, io.LimitReader(random, 1<<20), time.Minute) }
		for i := range 50 {
			absent := api.NewCid(merkledag.NodeWithData([]byte{byte(i)}).Cid())
			c.pinLarge(absent, replicas(2, 2))
			defer (&site{Cluster: c}).unpin(absent)
		}
		var roots []api.Cid
		root, err := add()
		for ; err == nil; root, err = add() {
			roots = append(roots, root)
		}
		time.Sleep(15 * time.Second)
		if api.CodeOf(err) != api.CodeNoSpace || len(roots) < 20 {
			t.Fatalf("after %d adds: %v", len(roots), err)
		}
		for i := 0; i < len(roots); i += 7 {
			(&site{Cluster: c}).unpin(roots[i])
		}
		time.Sleep(30 * time.Second)
		for range 2 {
			if _, err := add(); err != nil {
				t.Errorf("an add after the unpins: %v", err)
			}
		}
		close(stop)
		if err := <-uploaded; err != nil {
			t.Errorf("the slow upload: %v", err)
		}
	})
}
