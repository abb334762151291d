package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

func TestAddRecordsTheFilename(t *testing.T) {
	for line, want := range map[string]string{
		"private/report.pdf": "report.pdf", "site/": "site", "site/img/..": "site", "-": "", "a - d/b": "Directory with a, b",
		"https://ann:secret@files.example/d/a%20b.txt?key=secret": "a b.txt", "https://ann:secret@files.example": "",
	} {
		args := strings.Fields(line)
		params := api.AddParams{Wrap: len(args) > 1}
		if setFilename(&params, args); params.Name != "" || filename.Title(params.PinOptions) != want {
			t.Errorf("%s gives the name %q and the metadata %q, want the file name %q", line, params.Name, params.Metadata, want)
		}
	}
}

func TestAddKeepsAChosenFilename(t *testing.T) {
	for _, chosen := range []string{"report.pdf", ""} {
		params := api.AddParams{PinOptions: api.PinOptions{Metadata: map[string]string{filename.Key: chosen}}}
		if setFilename(&params, []string{"private.pdf"}); filename.Title(params.PinOptions) != chosen {
			t.Errorf("the file name %q became %q", chosen, params.Metadata)
		}
	}
}

func TestFilenameOfACAR(t *testing.T) {
	for format, want := range map[string]string{"car": "film.mp4", "unixfs": "film.mp4.CAR"} {
		params := api.AddParams{Format: format}
		if setFilename(&params, []string{"film.mp4.CAR"}); filename.Title(params.PinOptions) != want {
			t.Errorf("the format %s gives %q, want %q", format, params.Metadata, want)
		}
	}
}
