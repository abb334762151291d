package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// streams are the standard streams of a command.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// printResult prints text, or value as JSON, depending on --enc.
func (s streams) printResult(c *cli.Context, value any, text string) error {
	if c.String("enc") == "json" {
		encoder := json.NewEncoder(s.out)
		encoder.SetIndent("", "    ")
		return encoder.Encode(value)
	}
	_, err := io.WriteString(s.out, text)
	return err
}

// progress returns a function that displays a running count if stderr is a terminal.
func (s streams) progress(what string) func(n uint64, last bool) {
	file, ok := s.err.(*os.File)
	if !ok {
		return func(uint64, bool) {}
	}
	info, err := file.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return func(uint64, bool) {}
	}
	shown := time.Now()
	return func(n uint64, last bool) {
		if last {
			fmt.Fprint(file, "\r"+strings.Repeat(" ", 40)+"\r")
		} else if now := time.Now(); now.Sub(shown) > time.Second/5 {
			fmt.Fprintf(file, "\r%s %d pins ", what, n)
			shown = now
		}
	}
}

// confirm prompts the user and returns an error unless the answer is yes.
func (s streams) confirm(question string, inputIsPins bool) error {
	if inputIsPins {
		return errors.New("cannot prompt before removing pins, because the pins are read from standard input; use --yes")
	}
	fmt.Fprint(s.err, question)
	text, err := bufio.NewReader(s.in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read the answer to the prompt: %w", err)
	}
	if text == "" { // no input, as in a script
		fmt.Fprintln(s.err)
		return errors.New("nothing was changed: the prompt got no answer; use --yes to confirm")
	}
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "y", "yes":
		return nil
	}
	return errors.New("nothing was changed")
}

// writeOutput writes a file as backup.WriteUserFile does. An existing special file, such as
// /dev/null or a pipe, is written to directly.
func writeOutput(path string, write func(io.Writer) error) error {
	info, err := os.Stat(path)
	if err != nil || info.Mode().IsRegular() {
		return backup.WriteUserFile(path, write)
	}
	out, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(out, 64<<10)
	if err := errors.Join(write(buffered), buffered.Flush(), out.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
