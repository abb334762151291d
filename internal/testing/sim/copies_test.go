package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// The adder and the proxy detect these methods with type assertions.
var _ interface {
	writeack.Cluster
	writeack.Allocator
} = (*cluster.Cluster)(nil)

// restAdd adds the numbered content through a peer's REST API.
func (c *Cluster) restAdd(p *Peer, number int, query string) (out api.AddedOutput, err error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "content")
	c.must(err)
	_, err = part.Write(block(number).RawData())
	c.must(err)
	c.must(form.Close())
	err = c.use(p, 5*time.Minute, func(ctx context.Context, proc *process) error {
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1/add?cid-version=1"+query, &body)
		r.Header.Set("Content-Type", form.FormDataContentType())
		w := httptest.NewRecorder()
		restapi.New(proc.daemon.Cluster(), proc.daemon.Adder(), restapi.Config{}).ServeHTTP(w, r)
		if w.Code != http.StatusOK {
			return fmt.Errorf("%d %s", w.Code, w.Body)
		}
		return json.Unmarshal(w.Body.Bytes(), &out)
	})
	return out, err
}

// wantCopies checks how many running peers have a block at this instant.
func (c *Cluster) wantCopies(number, want int) {
	c.t.Helper()
	have := 0
	for _, p := range c.Peers() {
		if p.proc.Load() != nil && p.Disk.Has(Cid(number).Cid) {
			have++
		}
	}
	if have < want {
		c.fail("INV-COPIES", "content %d is acknowledged with %d copies on running peers, want %d", number, have, want)
	}
}

// slowFetches makes every fetch of some peers take a second longer.
func slowFetches(peers ...*Peer) {
	slow := func(op fake.Op) error {
		if op.Name == "fetch" {
			time.Sleep(time.Second)
		}
		return nil
	}
	for _, p := range peers {
		p.fault.Store(&slow)
	}
}

func TestPinAddWaitsForTwoCopies(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		via := c.Follower()
		slowFetches(c.others(via)...)
		if status, text := c.httpRequest(via, kuboAPI, "POST", c.pinAdd(1, "&user-allocations="+via.ID.String()), ""); status != http.StatusOK {
			t.Fatal(status, text)
		}
		c.wantCopies(1, 2)
	})
}

// TestDeadHolderIsReplaced writes while the leader still considers a dead peer up.
func TestDeadHolderIsReplaced(t *testing.T) {
	for name, write := range map[string]func(c *Cluster, via *Peer, query string) error{
		"pin add": func(c *Cluster, via *Peer, query string) error {
			if status, text := c.httpRequest(via, kuboAPI, "POST", c.pinAdd(1, query), ""); status != http.StatusOK {
				return fmt.Errorf("%d %s", status, text)
			}
			return nil
		},
		"add": func(c *Cluster, via *Peer, query string) error {
			out, err := c.restAdd(via, 1, query)
			if err == nil && (out.Copies != 2 || len(out.Allocations) != 2) {
				return fmt.Errorf("the answer is %+v", out)
			}
			return err
		},
	} {
		for _, minimum := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s, minimum %d", name, minimum), func(t *testing.T) {
				simulate(t, three, func(c *Cluster) {
					via, dead := c.Leader(), c.Follower()
					slowFetches(c.others(via)...)
					dead.Crash(0)
					begun := time.Now()
					if err := write(c, via, fmt.Sprintf("&replication-min=%d&replication-max=2&user-allocations=%s,%s", minimum, via.ID, dead.ID)); err != nil {
						t.Fatal(err)
					}
					c.wantCopies(1, 2)
					if took := time.Since(begun); took > 15*time.Second {
						t.Errorf("it took %s", took)
					}
					c.Start(dead)
				})
			})
		}
	}
}

// TestAddsDuringRollingRestart restarts each peer in turn, the next as soon as the last is ready,
// while a client adds through another.
func TestAddsDuringRollingRestart(t *testing.T) {
	for _, minimum := range []int{1, 2} {
		t.Run(fmt.Sprint("minimum ", minimum), func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				number := 0
				for i, p := range c.Peers() {
					via := c.Peers()[(i+2)%3]
					restarted := make(chan struct{})
					var client sync.WaitGroup
					client.Go(func() {
						for {
							number++
							if out, err := c.restAdd(via, number, fmt.Sprintf("&replication-min=%d&replication-max=2", minimum)); err != nil || out.Copies != 2 {
								t.Errorf("add %d while %s restarts: %d copies, %v", number, p.Name, out.Copies, err)
							}
							select {
							case <-restarted:
								return
							case <-time.After(200 * time.Millisecond):
							}
						}
					})
					p.Stop()
					time.Sleep(2 * time.Second)
					c.Start(p)
					close(restarted)
					client.Wait()
				}
			})
		})
	}
}

// A write does not wait for a copy that cannot be made.
func TestOneCopyWhenNoOtherPeerCan(t *testing.T) {
	for _, peers := range []int{1, 2} {
		t.Run(fmt.Sprint(peers, " peers"), func(t *testing.T) {
			simulate(t, Options{Peers: peers, Configure: func(settings *config.Config) { settings.Voters = 1 }}, func(c *Cluster) {
				via := c.Leader()
				for _, p := range c.others(via) {
					p.Crash(0)
				}
				time.Sleep(15 * time.Second)
				begun := time.Now()
				if out, err := c.restAdd(via, 1, ""); err != nil || out.Copies != 1 {
					t.Errorf("%+v, %v", out, err)
				}
				if status, text := c.httpRequest(via, kuboAPI, "POST", c.pinAdd(2, ""), ""); status != http.StatusOK {
					t.Error(status, text)
				}
				if took := time.Since(begun); took > time.Second {
					t.Errorf("it took %s", took)
				}
				c.Start()
			})
		})
	}
}
