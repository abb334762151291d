package restapi_test

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeNames has every key, and fails as its service does. Package names tests the real one.
type fakeNames struct{ content fakeContent }

func (f fakeNames) Name(ctx context.Context, key string) (api.Name, error) {
	path := api.Path("/ipfs/" + cidA.String())
	_, err := f.content.Stat(ctx, path)
	return api.Name{Key: key, Name: "/ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8", Path: path}, err
}

func (f fakeNames) PublishName(ctx context.Context, key string, _ api.NameUpdate) (api.Name, error) {
	return f.Name(ctx, key)
}
