package client_test

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// This example pins a CID, reads the pin back, and looks up a CID that is not pinned.
func Example() {
	server := examplePeer() // a real peer is at http://127.0.0.1:9094
	defer server.Close()

	cluster, err := client.New(client.Config{Addrs: []string{server.URL}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		log.Fatal(err)
	}
	pinned, err := cluster.Pin(ctx, cid, api.PinOptions{Name: "important", ReplicationFactorMin: 2, ReplicationFactorMax: 3})
	if err != nil {
		log.Fatal(err)
	}
	// Waiting for the write's log index makes it visible through any peer.
	pin, err := cluster.Reading(api.ReadPoint{Index: pinned.Index}).Allocation(ctx, cid)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(pin.Name, pin.ReplicationFactorMin, pin.ReplicationFactorMax)

	other, err := api.DecodeCid("QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := cluster.Allocation(ctx, other); api.CodeOf(err) == api.CodeNotFound {
		fmt.Println("not pinned")
	}
	// Output:
	// important 2 3
	// not pinned
}

// examplePeer is a fake peer with an in-memory pinset.
func examplePeer() *httptest.Server {
	pins := map[api.Cid]api.Pin{}
	service := &fake.Service{
		OnPin: func(r api.PinRequest) (api.PinResult, error) {
			pins[r.Cid] = api.Pin{Cid: r.Cid, PinOptions: r.Options}
			return api.PinResult{Pin: pins[r.Cid], Index: 7}, nil
		},
		OnAllocation: func(cid api.Cid) (api.Pin, error) {
			if pin, ok := pins[cid]; ok {
				return pin, nil
			}
			return api.Pin{}, api.Errorf(api.CodeNotFound, "%s is not pinned", cid)
		},
	}
	return httptest.NewServer(restapi.New(service, service, restapi.Config{}))
}
