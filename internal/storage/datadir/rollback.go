package datadir

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// GuardRollback keeps earlier releases, which do not read inheritedFile, from running the peer without the
// restrictions that settings have from there. It copies those to service.json. If that is not possible, it
// gives the directory a format that earlier releases refuse, until the settings are given explicitly.
// It does so too while the peer has other disks, whose packs those releases would take for lost.
// A private peer is also recorded in inheritedFile, in case its settings are rolled back or lost.
func GuardRollback(dir string, settings config.Effective) error {
	have, err := readFormat(dir)
	if err == nil && !settings.IPFSPublic {
		err = rememberPrivate(dir)
	}
	if err != nil {
		return err
	}
	want := formatVersion
	if values := inheritedValues(dir, settings); len(values) > 0 && addIPFSSettings(filepath.Join(dir, ConfigFile), values) != nil {
		want = formatInherited
	}
	if hasDisks(settings.Config, dir, have) {
		want = formatDisks
	}
	if want == have {
		return nil
	}
	return writeFormat(dir, want)
}

// disksFile is in an IPFS repository until its last other disk is retired.
const disksFile = "holdfast-disks.json"

// hasDisks reports whether the peer in dir, whose format is have, has packs on other disks or is about to.
func hasDisks(c config.Config, dir string, have int) bool {
	if len(c.IPFSDisks) > 0 {
		return true
	}
	if _, err := os.Stat(filepath.Join(c.Repository(dir), "config")); err != nil { // the repository may be unmounted
		return have == formatDisks
	}
	_, err := os.Stat(filepath.Join(c.Repository(dir), disksFile))
	return !errors.Is(err, os.ErrNotExist)
}

// inheritedValues returns the inherited settings that have an effect, by their names in the section "ipfs".
func inheritedValues(dir string, settings config.Effective) map[string]bool {
	values := map[string]bool{}
	for _, line := range settings.Lines() {
		switch name := strings.TrimPrefix(line.Key, "ipfs."); {
		case line.Source != "file "+filepath.Join(dir, inheritedFile):
		case name == "public" && settings.IPFSNode == "":
			values[name] = false
		case name == "gateway_auth" && len(settings.IPFSGatewayListen) > 0:
			values[name] = true
		}
	}
	return values
}

// addIPFSSettings adds values to the section "ipfs" of a settings file, which it creates if necessary.
func addIPFSSettings(path string, values map[string]bool) error {
	if values["gateway_auth"] { // commands that run without the daemon's environment must accept the file
		alone, err := config.Load(path, func(string) (string, bool) { return "", false }, nil)
		if err != nil || !alone.Restrictions().Credentials {
			return errors.New("the file has no credentials")
		}
	}
	text, err := readEditable(path)
	if err != nil {
		return err
	}
	var file, section map[string]json.RawMessage
	if err := json.Unmarshal([]byte(strings.TrimPrefix(text, "\ufeff")), &file); err != nil {
		return err
	}
	if old, found := file["ipfs"]; found {
		if err := json.Unmarshal(old, &section); err != nil {
			return err
		}
	}
	if section == nil {
		section = map[string]json.RawMessage{}
	}
	for name, value := range values {
		section[name] = strconv.AppendBool(nil, value)
	}
	if file["ipfs"], err = json.Marshal(section); err != nil {
		return err
	}
	updated, err := json.Marshal(file)
	if err != nil {
		return err
	}
	return atomicfile.RewriteBytes(path, atomicfile.Private, textfile.UpdateJSON([]byte(text), updated))
}

// readEditable returns the text of a settings file, unless it is read-only or a link and so managed elsewhere.
func readEditable(path string) (string, error) {
	switch info, err := os.Lstat(path); {
	case errors.Is(err, os.ErrNotExist):
		return "{}\n", nil
	case err != nil:
		return "", err
	case !info.Mode().IsRegular() || info.Mode()&0o200 == 0:
		return "", os.ErrPermission
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0) // it may belong to another user
	if err != nil {
		return "", err
	}
	data, err := io.ReadAll(file)
	return string(data), errors.Join(err, file.Close())
}
