package restapi_test

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fakeFollows gives fixed responses, or the error with which its service fails.
type fakeFollows struct{ service *fake.Service }

func (f fakeFollows) Follow(ctx context.Context, name string) (api.Follow, error) {
	_, err := f.service.ID(ctx)
	spec := api.FollowSpec{Name: name, Keep: 3, IntervalSeconds: 300, Options: api.PinOptions{Mode: api.ModeRecursive, MaxSize: 10 << 30}}
	return api.Follow{FollowSpec: spec, ID: "9c41d07e5ab3f268", Namespace: api.DefaultNamespace, Created: then, State: api.FollowCurrent, Target: cidA,
		Versions:     []api.FollowVersion{{Cid: cidA, Seen: then, Completed: then.Add(time.Minute), Bytes: 1 << 20}},
		FollowHealth: api.FollowHealth{LastCheck: then.Add(time.Hour)}}, err
}

func (f fakeFollows) AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	return f.Follow(ctx, spec.Name)
}

func (f fakeFollows) Follows(ctx context.Context) iter.Seq2[api.Follow, error] {
	return func(yield func(api.Follow, error) bool) { yield(f.Follow(ctx, "/ipns/docs.example.org")) }
}

func (f fakeFollows) CheckFollow(ctx context.Context, name string) (api.Follow, error) {
	return f.Follow(ctx, name)
}

func (f fakeFollows) RemoveFollow(ctx context.Context, _ string, _ bool) error {
	_, err := f.service.ID(ctx)
	return err
}
