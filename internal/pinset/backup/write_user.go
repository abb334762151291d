package backup

import (
	"bufio"
	"fmt"
	"io"
	"os"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// WriteUserFile is like WriteFile for a path that a user has chosen; see atomicfile.Rewrite. For a symlink, the name
// of its target decides whether the content is compressed.
func WriteUserFile(path string, write func(io.Writer) error) error {
	target, err := atomicfile.Resolve(path)
	if err == nil {
		err = atomicfile.Rewrite(target, atomicfile.Public, func(file *os.File) error {
			buffered := bufio.NewWriterSize(file, 256<<10)
			if err := writeBody(buffered, target, write); err != nil {
				return err
			}
			return buffered.Flush()
		})
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
