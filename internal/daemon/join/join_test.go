package join

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Unresponsive members cause no delay, calls are sequential, and a refusal is final.
func TestFirstReply(t *testing.T) {
	dead := slices.Repeat([]api.Member{{Name: "dead"}}, maxDials-2)
	for name, test := range map[string]struct {
		members []api.Member
		answers map[string]error
		want    api.Code // empty if admitted
		asked   int
	}{
		"one lives":          {append(slices.Clone(dead), api.Member{Name: "a"}), map[string]error{"a": nil}, "", 1},
		"one has no leader":  {[]api.Member{{Name: "a"}, {Name: "b"}}, map[string]error{"a": api.Errorf(api.CodeNoLeader, "none"), "b": nil}, "", 2},
		"refused":            {[]api.Member{{Name: "a"}, {Name: "a"}}, map[string]error{"a": api.Errorf(api.CodeForbidden, "used")}, api.CodeForbidden, 1},
		"nobody is there":    {dead, nil, api.CodeUnavailable, 0},
		"the token is empty": {nil, nil, api.CodeInvalid, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				started, asked := time.Now(), 0
				dial := func(ctx context.Context, m api.Member) error {
					switch m.Name {
					case "dead":
						select {
						case <-time.After(requestTimeout):
						case <-ctx.Done():
						}
						return api.Errorf(api.CodeUnavailable, "not reached")
					case "b":
						time.Sleep(time.Second) // so that a is called first
					}
					return nil
				}
				_, err := firstReply(t.Context(), test.members, dial, func(_ context.Context, m api.Member) (api.JoinReply, error) {
					asked++
					return api.JoinReply{}, test.answers[m.Name]
				})
				if (err == nil) != (test.want == "") || err != nil && api.CodeOf(err) != test.want || asked != test.asked {
					t.Errorf("%v after %d questions", err, asked)
				}
				if err == nil && time.Since(started) > time.Second {
					t.Errorf("it took %s", time.Since(started))
				}
			})
		})
	}
}

// After a rotation the members drop the connection, and a removed peer answers that it has no leader.
func TestOldTokenIsExplainedWhoeverRepliesFirst(t *testing.T) {
	answers := map[string]error{"removed": api.Errorf(api.CodeNoLeader, "none"), "member": api.Errorf(api.CodeUnavailable, "connection failed")}
	for first := range answers {
		synctest.Test(t, func(t *testing.T) {
			dial := func(_ context.Context, m api.Member) error {
				if m.Name != first {
					time.Sleep(time.Second)
				}
				return nil
			}
			_, err := firstReply(t.Context(), []api.Member{{Name: "removed"}, {Name: "member"}}, dial,
				func(_ context.Context, m api.Member) (api.JoinReply, error) { return api.JoinReply{}, answers[m.Name] })
			if err = notAdmitted(err); !strings.Contains(err.Error(), "secret rotate") {
				t.Errorf("%s replies first: %v", first, err)
			}
		})
	}
}
