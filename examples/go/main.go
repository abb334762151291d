package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cluster, err := client.New(client.Config{
		Addrs: strings.Split(cmp.Or(os.Getenv("CLUSTER_URL"), client.DefaultAddr), ","),
		Token: os.Getenv("CLUSTER_TOKEN"),
	})
	if err != nil {
		return err
	}

	name := fmt.Sprintf("go-example-%d", os.Getpid())
	text := "Hello from " + name + "\n"
	cid, err := add(ctx, cluster, name, text)
	if err != nil {
		return fmt.Errorf("add: %w", err)
	}
	fmt.Println("added", cid)

	if _, err := cluster.WaitFor(ctx, cid, api.StatusPinned, 2, 200*time.Millisecond); err != nil {
		return fmt.Errorf("wait for two replicas: %w", err)
	}
	for pin, err := range cluster.Allocations(ctx, api.PinFilter{Name: name}) {
		if err != nil {
			return fmt.Errorf("list: %w", err)
		}
		fmt.Println(pin.Name, "is pinned on", pin.Allocations)
	}

	file, err := cluster.ReadFile(ctx, cid.String(), 0, 0)
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	defer file.Close()
	content, err := io.ReadAll(file)
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	if string(content) != text {
		return fmt.Errorf("read %q, want %q", content, text)
	}

	if _, err := cluster.Unpin(ctx, cid); err != nil {
		return fmt.Errorf("unpin: %w", err)
	}
	fmt.Println("read back and unpinned")
	return nil
}

// add uploads text as a file, and pins it on two peers for an hour.
func add(ctx context.Context, cluster *client.Client, name, text string) (api.Cid, error) {
	params := api.NewAddParams()
	params.Name = name
	params.ReplicationFactorMin, params.ReplicationFactorMax = 2, 2
	params.ExpireAt = time.Now().Add(time.Hour)

	var root api.Cid
	files := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}
	err := cluster.AddPaths(ctx, files, params, func(added api.AddedOutput) error {
		root = added.Cid // the root comes last
		return nil
	})
	return root, err
}
