package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	tokenUseResolution = time.Hour
	maxTokenUses       = 1000 // in one log entry
)

// tokenUses holds the IDs of the tokens whose use this peer has yet to report.
type tokenUses struct {
	mu  sync.Mutex
	ids map[string]bool
}

func (u *tokenUses) add(ids ...string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ids == nil {
		u.ids = map[string]bool{}
	}
	for _, id := range ids {
		u.ids[id] = true
	}
}

func (u *tokenUses) take() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	defer clear(u.ids)
	return slices.Sorted(maps.Keys(u.ids))
}

// NoteTokenUse makes Run record that this peer has accepted a token, unless its LastUsed is the current hour.
func (c *Cluster) NoteTokenUse(token api.Token) {
	if !token.LastUsed.Equal(c.deps.Wall().Truncate(tokenUseResolution)) && c.deps.State.Version() >= api.AdministrationSince {
		c.tokenUses.add(token.ID)
	}
}

func (c *Cluster) reportTokenUses(ctx context.Context) error {
	all := c.tokenUses.take()
	for ids := range slices.Chunk(all, maxTokenUses) {
		if err := tell(ctx, c, ops.UseTokens, ids); err != nil {
			c.tokenUses.add(all...)
			return fmt.Errorf("record the last use of tokens: %w", err)
		}
	}
	return nil
}

// useTokens goes by the leader's clock alone, so a peer with a wrong one causes no further log writes.
func (l Leader) useTokens(ctx context.Context, ids []string) error {
	cmd := state.UseAPITokensCommand{At: l.deps.Wall().Truncate(tokenUseResolution)}
	for _, id := range ids {
		if token, exists, err := l.deps.State.APIToken(id); err != nil {
			return err
		} else if exists && !token.LastUsed.Equal(cmd.At) {
			cmd.IDs = append(cmd.IDs, id)
		}
	}
	if len(cmd.IDs) == 0 {
		return nil
	}
	return l.commit(ctx, cmd)
}
