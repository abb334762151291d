package release

import (
	"context"
	"fmt"
	"io/fs"
	"os"
)

// manuals returns the manual pages and completion scripts, named relative to an installation
// prefix. The programs print them, so this machine's are compiled even if they are not packaged.
func (b *builder) manuals(ctx context.Context) ([]File, error) {
	programs, err := b.compile(ctx, hostPlatform())
	if err != nil {
		return nil, err
	}
	sections := map[string]int{"cluster-ctl": 1, "cluster-service": 8}
	var files []File
	for _, program := range programs {
		for _, output := range []struct {
			name string
			args []string
		}{
			{fmt.Sprintf("share/man/man%d/%s.%[1]d", sections[program.Name], program.Name), []string{"man"}},
			{"share/bash-completion/completions/" + program.Name, []string{"completion", "bash"}},
			{"share/zsh/site-functions/_" + program.Name, []string{"completion", "zsh"}},
			{"share/fish/vendor_completions.d/" + program.Name + ".fish", []string{"completion", "fish"}},
		} {
			text, err := run(ctx, b.work, nil, program.Source, output.args...)
			if err != nil {
				return nil, err
			}
			file, err := b.generated(output.name, text)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
		}
	}
	return files, nil
}

// docs returns the manual, which messages refer to, and the deployment files that it describes.
func (b *builder) docs() (files []File, err error) {
	for _, dir := range []string{"docs", "deploy"} {
		err := fs.WalkDir(os.DirFS(b.Source), dir, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case path == "deploy/debian":
				return fs.SkipDir
			case entry.Type().IsRegular():
				files = append(files, b.source(debianDocs+path, path))
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
