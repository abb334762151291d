//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// copyWrites are the writes that wait for copies. Each stores one raw block through a peer,
// preferring the given holders where it can, and returns the CID.
var copyWrites = map[string]func(via *testPeer, content, holders string) (string, error){
	"block put": func(via *testPeer, content, _ string) (string, error) {
		return rawCidIn(via.proxied("block/put?pin=true", content))
	},
	"pin add": func(via *testPeer, content, holders string) (string, error) {
		root, err := rawCidIn(via.proxied("block/put", content))
		if err != nil {
			return "", err
		}
		return rawCidIn(via.proxied("pin/add?arg="+root+"&user-allocations="+holders, ""))
	},
	"add": func(via *testPeer, content, holders string) (string, error) {
		return rawCidIn(via.proxied("add?cid-version=1&user-allocations="+holders, content))
	},
	"add with a minimum of two": func(via *testPeer, content, holders string) (string, error) {
		return rawCidIn(via.proxied("add?cid-version=1&replication=2&user-allocations="+holders, content))
	},
}

var rawCidPattern = regexp.MustCompile(`bafkrei[a-z2-7]{52}`)

// rawCidIn extracts the CID from a successful proxy response.
func rawCidIn(answer string) (string, error) {
	if !strings.Contains(answer, " 200 OK") {
		return "", fmt.Errorf("the proxy answered %s", answer)
	}
	return rawCidPattern.FindString(answer), nil
}

// hasBlock reports whether the peer has a block locally.
func (p *testPeer) hasBlock(ctx context.Context, c string) bool {
	response, err := p.kubo(ctx, "block/get", "arg", c, "offline", "true")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil
}

// checkCopies makes every kind of write through via, first with all peers up and then right after
// killing victim, a follower. Two running peers must have each block when it is acknowledged.
func (c *testCluster) checkCopies(via, victim *testPeer) {
	t := c.t
	identity, err := victim.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	own, err := via.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, phase := range []string{"all up", "one killed"} {
		if phase == "one killed" {
			victim.kill()
		}
		for name, write := range copyWrites {
			begun := time.Now()
			root, err := write(via, phase+name+strings.Repeat(".", 200_000), own.ID.String()+","+identity.ID.String())
			if err != nil {
				t.Errorf("%s, %s: %v", phase, name, err)
				continue
			}
			t.Logf("%s, %s: %s", phase, name, time.Since(begun))
			have := 0
			for _, p := range c.peers {
				if p.running() && p.hasBlock(t.Context(), root) {
					have++
				}
			}
			if have < 2 {
				t.Errorf("INV-COPIES: %s, %s is acknowledged with %d copies", phase, name, have)
			}
		}
	}
}

// followers returns the two followers of a three-peer cluster.
func (c *testCluster) followers() (one, other *testPeer) {
	leader := c.leader()
	for _, p := range c.peers {
		if p != leader {
			one, other = other, p
		}
	}
	return one, other
}

func TestAcknowledgedWritesHaveTwoCopies(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	via, victim := c.followers()
	c.checkCopies(via, victim)

	var added api.AddedOutput
	if err := json.Unmarshal([]byte(via.mustCtl(time.Minute, "--enc", "json", "add", "doc.go")), &added); err != nil || added.Copies != 2 {
		t.Errorf("cluster-ctl add states %d copies: %v", added.Copies, err)
	}
	const link = `{"next":{"/":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"}}`
	// On a busy machine the timeout can expire before the wait for copies begins.
	eventually(t, time.Minute, "dag put --pin with a link that no peer has says why it ends", func(context.Context) error {
		answer := via.proxied("dag/put?pin=true&timeout=1s", link)
		if strings.Contains(answer, "200 OK") {
			t.Fatalf("a link that no peer has was acknowledged: %s", answer)
		}
		if !strings.Contains(answer, "0 of 2 copies") || !strings.Contains(answer, "ipfs pin rm") {
			return errors.New(answer)
		}
		return nil
	})
}
