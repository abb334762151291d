package dist

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"mime/multipart"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// errUploadEnded stops the writer of an upload whose request has ended.
var errUploadEnded = errors.New("the upload has ended")

// upload pins root. It sends a CAR of the blocks that are not below a CID in stored, and returns their
// size. The cluster pins the root only if it has all of the other blocks.
func (s Site) upload(ctx context.Context, root node, stored map[cid.Cid]bool, options api.PinOptions) (uint64, error) {
	r, w := io.Pipe()
	form := multipart.NewWriter(w)
	car := carWriter{stored: stored, progress: s.Progress}
	written := make(chan error, 1)
	go func() {
		err := car.writeForm(form, root)
		w.CloseWithError(err)
		written <- err
	}()
	params := api.NewAddParams()
	params.PinOptions, params.Format = options, "car"
	err := s.Cluster.Add(ctx, r, form.FormDataContentType(), params, func(api.AddedOutput) error { return nil })
	r.CloseWithError(errUploadEnded)
	if failed := <-written; failed != nil && !errors.Is(failed, errUploadEnded) && !errors.Is(failed, io.ErrClosedPipe) {
		return 0, failed
	}
	return car.sent, err
}

// carWriter writes a CARv1 without the blocks that the cluster has.
type carWriter struct {
	out      io.Writer
	stored   map[cid.Cid]bool // DAGs that the cluster has, or that have been written
	sent     uint64
	progress func(bytes uint64)
}

func (c *carWriter) writeForm(form *multipart.Writer, root node) (err error) {
	if c.out, err = form.CreateFormFile("file", "site.car"); err != nil {
		return err
	}
	// The header is the dag-cbor encoding of {roots: [root], version: 1}.
	header := append([]byte("\xa2\x65roots\x81\xd8\x2a\x58"), byte(root.cid.ByteLen()+1), 0)
	if err := c.writeSection(append(header, root.cid.Bytes()...), []byte("\x67version\x01")); err != nil {
		return err
	}
	if err := c.writeNode(root); err != nil {
		return err
	}
	return form.Close()
}

func (c *carWriter) writeNode(n node) error {
	switch {
	case c.stored[n.cid]:
		return nil
	case n.open != nil:
		return c.writeFile(n)
	case n.block == nil:
		return nil
	}
	for _, child := range n.children {
		if err := c.writeNode(child); err != nil {
			return err
		}
	}
	return c.put(n.cid, n.block)
}

func (c *carWriter) writeFile(file node) error {
	content, err := file.open()
	if err != nil {
		return err
	}
	defer content.Close()
	read, err := chunk(content, c.put)
	if err == nil && read.cid != file.cid {
		return fmt.Errorf("%s changed while it was being published; publish again when the build has ended", file.name)
	}
	return err
}

func (c *carWriter) put(id cid.Cid, block []byte) error {
	if c.stored[id] {
		return nil
	}
	c.stored[id] = true
	c.sent += uint64(len(block))
	if c.progress != nil {
		c.progress(c.sent)
	}
	return c.writeSection(id.Bytes(), block)
}

func (c *carWriter) writeSection(head, rest []byte) error {
	if _, err := c.out.Write(append(binary.AppendUvarint(nil, uint64(len(head)+len(rest))), head...)); err != nil {
		return err
	}
	_, err := c.out.Write(rest)
	return err
}
