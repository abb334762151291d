package main

import (
	"bytes"
	"fmt"
	"os"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: deb NFPM.yaml OUTPUT.deb")
		os.Exit(2)
	}
	if err := pack(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "deb:", err)
		os.Exit(1)
	}
}

func pack(configFile, output string) error {
	config, err := nfpm.ParseFile(configFile)
	if err != nil {
		return err
	}
	info, err := config.Get("deb")
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := deb.Default.Package(nfpm.WithDefaults(info), &packed); err != nil {
		return err
	}
	return os.WriteFile(output, packed.Bytes(), 0o644)
}
