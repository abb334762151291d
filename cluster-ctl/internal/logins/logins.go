package logins

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Login holds the values of the global flags that connect to one cluster.
type Login struct {
	Host               string `json:"host"`
	HTTPS              bool   `json:"https,omitempty"`
	ForceHTTP          bool   `json:"force_http,omitempty"`
	NoCheckCertificate bool   `json:"no_check_certificate,omitempty"`
	Secret             string `json:"secret,omitempty"`
	Token              string `json:"token,omitempty"`
	BasicAuth          string `json:"basic_auth,omitempty"`
	Cert               string `json:"cert,omitempty"` // absolute path
	Key                string `json:"key,omitempty"`  // absolute path
}

// File is the content of the file of logins.
type File struct {
	Current  string           `json:"current,omitempty"` // a key of Clusters, or empty
	Clusters map[string]Login `json:"clusters"`
}

// DefaultPath returns the path of the user's file, or "" if the user has no configuration directory.
func DefaultPath() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "holdfast", "logins.json")
}

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,39}$`)

// CheckName validates the name of a cluster. The error does not quote it, because it may be a misplaced secret.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return errors.New("invalid cluster name; use 1 to 40 letters, digits, dots, hyphens or underscores, such as prod")
	}
	return nil
}

// Load reads the file at path. There are no logins if it is missing, or if its directory belongs to
// another user, as when sudo keeps $HOME.
func Load(path string) (File, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return parse("")
	}
	var file File
	text, err := textfile.ReadFile(path)
	if err == nil {
		file, err = parse(text)
	}
	if err != nil {
		return File{}, fmt.Errorf("%s: %w; correct the file, or delete it and log in again", path, err)
	}
	return file, nil
}

func parse(text string) (file File, err error) {
	if strings.TrimSpace(text) != "" {
		if err := decode(text, &file); err != nil {
			return file, err
		}
	}
	if file.Clusters == nil {
		file.Clusters = map[string]Login{}
	}
	for name, login := range file.Clusters {
		if err := CheckName(name); err != nil {
			return file, err
		}
		if strings.TrimSpace(login.Host) == "" { // the credentials would go to the default address
			return file, fmt.Errorf("the cluster %s has no host", name)
		}
	}
	if _, ok := file.Clusters[file.Current]; !ok && file.Current != "" {
		return file, fmt.Errorf("the current cluster, %q, is not in the file", file.Current)
	}
	return file, nil
}

// decode refuses unknown fields, because a misspelled or newer one may protect the connection.
func decode(text string, file *File) error {
	var invalid *json.SyntaxError
	if errors.As(json.Unmarshal([]byte(text), new(json.RawMessage)), &invalid) { // its message can quote part of a secret
		line, column := textfile.Position(text, textfile.InvalidJSONAt(text, invalid))
		return fmt.Errorf("line %d, column %d: invalid JSON (comments and trailing commas are not allowed)", line, column)
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(file)
}

// Update applies change to the file at path and rewrites it as a secret. Processes take
// turns, so that a login cannot undo a concurrent logout. If change fails, the file is not written.
func Update(ctx context.Context, path string, change func(*File) error) error {
	if path == "" {
		return errors.New("there is no configuration directory for logins; set HOME, or AppData on Windows")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("save logins: %w", err)
	}
	lock := flock.New(path + ".lock")
	if _, err := lock.TryLockContext(ctx, 10*time.Millisecond); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	defer lock.Close()
	file, err := Load(path)
	if err != nil {
		return err
	}
	if err := change(&file); err != nil {
		return err
	}
	data, err := json.Marshal(file)
	if err != nil {
		return err
	}
	old, _ := os.ReadFile(path) // only its layout is used
	return atomicfile.RewriteBytes(path, atomicfile.Secret, textfile.UpdateJSON(old, data))
}
