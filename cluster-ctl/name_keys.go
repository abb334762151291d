package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/ipnskey"
)

func nameImportCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "Give the cluster the key of an existing IPNS name",
		ArgsUsage: "LABEL FILE",
		Description: "FILE is from 'ipfs key export', in either format, or from 'cluster-ctl name export'; - is standard input. " +
			"Without --path, the name keeps the target of the newest record that the cluster finds in 5 seconds. " +
			"Stop publishing with the key elsewhere.\n\nExample:\n  cluster-ctl name import site site.key",
		Flags: append(nameTargetFlags(),
			&cli.StringFlag{Name: "path", Usage: "point the name to `PATH`"},
			&cli.Uint64Flag{Name: "min-sequence", Usage: "give new records a sequence above `N`"}),
		Action: func(c *cli.Context) error {
			label, file, err := labelAnd(c, "a key file")
			if err != nil {
				return err
			}
			req := api.NameImport{Label: label, MinSequence: c.Uint64("min-sequence")}
			if req.NameTarget, err = parseNameTarget(c, p.storedPath(c.Context, c.String("path"))); err != nil {
				return err
			}
			if req.Key, err = p.readNameKey(file); err != nil {
				return err
			}
			if err := req.Validate(); err != nil {
				return usagef("%v", err)
			}
			if _, err := ipnskey.Parse(req.Key); err != nil { // a file given by mistake is not sent
				return usagef("%s: %v", file, err)
			}
			name, err := p.cluster.ImportOwnedName(c.Context, req)
			return p.printOwnedName(c, name, err)
		},
	}
}

// readNameKey reads at most one byte more than a key may have.
func (p *program) readNameKey(path string) ([]byte, error) {
	in := p.in
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}
	return io.ReadAll(io.LimitReader(in, api.MaxNameKeyBytes+1))
}

func nameExportCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "export",
		Usage:     "Save the private key of a name",
		ArgsUsage: "LABEL FILE",
		Description: "FILE must not exist; - is standard output. It is not encrypted, and 'ipfs key import' reads it too. " +
			"Needs the scopes name and token, and is audited.\n\nExample:\n  cluster-ctl name export site site.key",
		Action: func(c *cli.Context) error {
			label, file, err := labelAnd(c, "a file to create")
			if err != nil {
				return err
			}
			if file == "-" && p.outTerminal {
				return usagef("the key is binary and secret; give a file, or redirect the output")
			}
			key, err := p.cluster.ExportOwnedName(c.Context, label)
			if err != nil {
				return err
			}
			if file == "-" {
				_, err = p.Out.Write(key.Key)
				return err
			}
			return printResult(&p.Screen, map[string]string{"name": key.Name, "file": file}, writeNameKey(file, key.Key),
				func(w io.Writer, _ map[string]string) {
					fmt.Fprintf(w, "saved the key of %s in %s; anyone who has it can publish the name\n", show.Name(key.Name), show.Name(file))
				})
		},
	}
}

func writeNameKey(path string, key []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return usagef("%s exists, and a key is never overwritten; choose another file", path)
	}
	if err != nil {
		return err
	}
	_, err = file.Write(key)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
