package restapi_test

import (
	"context"
	"iter"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

const (
	exampleManifest = "zdpuAn26ookFToGNmpVHgEM71YMULiyS8mAs9UQtV1g6eEyRP"
	exampleHead     = "zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md"
)

// fakeOrbitDB has one database.
type fakeOrbitDB struct{ service *fake.Service }

func (f fakeOrbitDB) Get(ctx context.Context, _ api.Cid) (api.OrbitDB, error) {
	_, err := f.service.ID(ctx)
	return api.OrbitDB{OrbitDBLog: api.OrbitDBLog{Address: "/orbitdb/" + exampleManifest, Heads: []string{exampleHead}, Entries: 1},
		Name: "database", Type: "keyvalue", Bytes: 1733, Indexes: []api.Cid{cidA}}, err
}

func (f fakeOrbitDB) Pin(ctx context.Context, request api.OrbitDBRequest) (api.OrbitDB, error) {
	db, err := f.Get(ctx, request.Manifest)
	db.Added = uint64(len(request.Heads))
	return db, err
}

func (f fakeOrbitDB) List(ctx context.Context) iter.Seq2[api.OrbitDB, error] {
	return func(yield func(api.OrbitDB, error) bool) { yield(f.Get(ctx, api.Cid{})) }
}

func (f fakeOrbitDB) Unpin(ctx context.Context, _ api.Cid, _ bool, _ string) error {
	_, err := f.service.ID(ctx)
	return err
}

func TestOrbitDBPinRejectsInputThatItWouldIgnore(t *testing.T) {
	server := serve(t, exampleService())
	pin := exampleManifest + "?head=" + exampleHead
	for _, c := range []struct {
		path, body string
		want       int
	}{
		{pin + "," + exampleHead + "&replication=2&protect=true", "", http.StatusOK},
		{pin + "&head=" + exampleHead, "", http.StatusBadRequest},
		{pin + "&expire-in=1h", "", http.StatusBadRequest},
		{pin + ",junk", "", http.StatusBadRequest},
		{exampleManifest, `{"head":"` + exampleHead + `"}`, http.StatusBadRequest},
		{"junk?head=" + exampleHead, "", http.StatusBadRequest},
	} {
		response, err := http.Post(server+"/orbitdb/"+c.path, "application/json", strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != c.want {
			t.Errorf("%s: status %d, want %d", c.path, response.StatusCode, c.want)
		}
	}
}
