package restapi_test

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fakePublications has one publication, and fails when the service does.
type fakePublications struct{ service *fake.Service }

func (f fakePublications) Publish(ctx context.Context) (api.Publication, error) {
	at := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	_, err := f.service.Namespaces(ctx)
	return api.Publication{Namespace: api.CallerOf(ctx).In(), Name: "/ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8",
		Created: at, Root: cidA, Sequence: uint64(at.UnixMilli()), Updated: at, Pins: 1200, Bytes: 5 << 30}, err
}

func (f fakePublications) Publications(ctx context.Context) iter.Seq2[api.Publication, error] {
	return func(yield func(api.Publication, error) bool) { yield(f.Publish(ctx)) }
}

func (f fakePublications) Unpublish(ctx context.Context) error {
	_, err := f.Publish(ctx)
	return err
}
