package client

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"iter"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// BackupPinset downloads a gzipped export of all namespaces. It needs the scope admin, and no leader.
func (c *Client) BackupPinset(ctx context.Context) (info api.BackupInfo, export io.ReadCloser, err error) {
	body, err := downloadRecent(ctx, c.sender, ops.BackupPinset, operation.None{})
	if err != nil {
		return info, nil, err
	}
	in := bufio.NewReader(body)
	line, err := in.ReadSlice('\n')
	if err == nil && json.Unmarshal(line, &info) != nil || err == io.EOF || err == bufio.ErrBufferFull {
		err = api.Errorf(api.CodeInternal, "the response is not an export of the pinset; a proxy may have replaced it")
	}
	if err != nil {
		body.Close()
		return info, nil, err
	}
	return info, struct {
		io.Reader
		io.Closer
	}{in, body}, nil
}

// BackupSecrets downloads the webhooks and keys of all namespaces, encrypted with age to the given public
// keys. It needs the scope admin.
func (c *Client) BackupSecrets(ctx context.Context, recipients []string) (io.ReadCloser, error) {
	return downloadRecent(ctx, c.sender, ops.BackupSecrets, []byte(strings.Join(recipients, "\n")))
}

// BackupBlocks reads up to api.MaxWantedBlocks blocks from the members. It does not verify them. It needs
// the scope admin.
func (c *Client) BackupBlocks(ctx context.Context, wanted []api.WantedBlock) iter.Seq2[api.SuppliedBlock, error] {
	return func(yield func(api.SuppliedBlock, error) bool) {
		var block api.SuppliedBlock
		body, err := downloadRecent(ctx, c.sender, ops.BackupBlocks, ops.EncodeWanted(wanted))
		if err != nil {
			yield(block, err)
			return
		}
		defer body.Close()
		in := bufio.NewReader(body)
		for {
			err := ops.ReadSupplied(in, &block)
			if err == io.EOF || !yield(block, err) || err != nil {
				return
			}
		}
	}
}
