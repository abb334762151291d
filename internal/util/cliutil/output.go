package cliutil

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// Output is the standard output of a command. After a failed write it refuses all others, so that the output has no
// gap. Code that prints may ignore the error, because Finish returns it. It is safe for concurrent use.
type Output struct {
	mu  sync.Mutex
	to  io.Writer
	err error
}

// NewOutput returns an Output that writes to a stream.
func NewOutput(to io.Writer) *Output { return &Output{to: to} }

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return 0, o.err
	}
	n, err := o.to.Write(p)
	if err != nil {
		o.err = unwritten(err)
	}
	return n, o.err
}

// Finish returns the error of a command that has ended with err, which may be nil.
func (o *Output) Finish(err error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil || errors.Is(err, o.err) {
		return err
	}
	return errors.Join(err, o.err)
}

// CloseStdout returns the write errors that a file system such as NFS reports only when the file is closed.
func CloseStdout() error {
	if err := os.Stdout.Close(); err != nil {
		return unwritten(err)
	}
	return nil
}

func unwritten(cause error) error {
	return fmt.Errorf("the output is incomplete: %w; send it elsewhere or free space, and note that changes the command has made stay", cause)
}
