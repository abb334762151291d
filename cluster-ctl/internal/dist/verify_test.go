package dist

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// releaseFiles returns the files of tool v1.0.0, signed with key.
func releaseFiles(t *testing.T, key *SecretKey) map[string]string {
	dir, _, err := toolRelease(t, "v1.0.0", "program").Releases[0].build(time.Now(), key)
	files := map[string]string{}
	for _, file := range must(dir, err).children {
		files[file.name] = string(must(readText(must(file.open()))))
	}
	return files
}

// siteWith returns a site whose only directory, tool/VERSION, has the given files.
func siteWith(t *testing.T, version string, files map[string]string) (*store, api.Path) {
	var children []node
	for name, content := range files {
		children = append(children, memoryFile(name, []byte(content)))
	}
	s, root := newStore(), newDirectory("", []node{newDirectory("tool", []node{newDirectory(version, children)})})
	must(s.site(nil).upload(t.Context(), root, must(s.site(nil).storedFiles(t.Context(), snapshot{}, catalog{})), api.PinOptions{}))
	return s, api.Path("/ipfs/" + root.cid.String())
}

func TestVerify(t *testing.T) {
	key := testKey(1).public()
	files := releaseFiles(t, testKey(1))
	s, root := siteWith(t, "v1.0.0", files)
	for _, path := range []api.Path{root, root + "/tool", root + "/tool/v1.0.0"} {
		var got []Verified
		err := VerifyPublished(t.Context(), s, path, key, func(v Verified) error { got = append(got, v); return nil })
		if err != nil || len(got) != 1 || got[0].Release != "tool v1.0.0" || len(got[0].Files) != len(files)-2 {
			t.Errorf("%s: %+v, %v", path, got, err)
		}
	}
	s, root = siteWith(t, "v2.0.0", files)
	wantError(t, VerifyPublished(t.Context(), s, root, key, nil), "not of this release")

	dir := writeDir(t, map[string]string{sumsFile: files[sumsFile], signatureFile: files[signatureFile], linuxArchive: files[linuxArchive], "other": ""})
	if v := must(VerifyLocal(t.Context(), dir, key)); !slices.Equal(v.Files, []string{linuxArchive}) || !slices.Equal(v.Ignored, []string{"other"}) {
		t.Errorf("verified %+v", v)
	}
	_, err := VerifyLocal(t.Context(), filepath.Join(dir, "other"), key)
	wantError(t, err, "is not a file of tool v1.0.0")
}

func TestVerifyAcceptsChecksumsSavedAsText(t *testing.T) {
	files := releaseFiles(t, testKey(1))
	files["SHA512SUMS.txt"] = files[sumsFile]
	delete(files, sumsFile)
	if v, err := VerifyLocal(t.Context(), writeDir(t, files), testKey(1).public()); err != nil || len(v.Ignored) > 0 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestVerifyFindsChanges(t *testing.T) {
	key, forged := testKey(1).public(), releaseFiles(t, testKey(2))
	for _, test := range []struct {
		change           func(files map[string]string)
		published, local string
	}{
		{func(f map[string]string) { f[linuxArchive] += "x" }, "does not match its signed checksum", "does not match its signed checksum"},
		{func(f map[string]string) { f[sumsFile] += "\n" }, "signature does not match", "signature does not match"},
		{func(f map[string]string) { f[signatureFile] = strings.Replace(f[signatureFile], "v1.0.0", "v2.0.0", 1) }, "signature does not match", "signature does not match"},
		{func(f map[string]string) { f[signatureFile], f[sumsFile] = forged[signatureFile], forged[sumsFile] }, "not with the given key", "not with the given key"},
		{func(f map[string]string) { f[signatureFile] = "text" }, "not a minisign signature", "not a minisign signature"},
		{func(f map[string]string) { delete(f, signatureFile) }, "not signed", "is missing"},
		{func(f map[string]string) { delete(f, linuxArchive) }, "signed but missing", ""},
		{func(f map[string]string) { f["setup.exe"] = "" }, "not covered", ""},
	} {
		files := releaseFiles(t, testKey(1))
		test.change(files)
		s, root := siteWith(t, "v1.0.0", files)
		wantError(t, VerifyPublished(t.Context(), s, root, key, nil), test.published)
		if test.local != "" {
			_, err := VerifyLocal(t.Context(), writeDir(t, files), key)
			wantError(t, err, test.local)
		}
	}
}

func TestKeyFiles(t *testing.T) {
	dir := t.TempDir()
	secretPath, publicPath := filepath.Join(dir, "k.key"), filepath.Join(dir, "k.pub")
	public := must(WriteKeyPair(secretPath, publicPath, ""))
	_, err := WriteKeyPair(secretPath, publicPath, "")
	wantError(t, err, "never overwritten")
	for _, path := range []string{secretPath, publicPath} {
		must(0, os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(string(must(os.ReadFile(path))), "\n", " \r\n")), 0o600))
	}
	for _, key := range []PublicKey{must(ReadSecretKey(secretPath, nil)).public(), must(ReadPublicKey(publicPath)), must(ReadPublicKey(public.String()))} {
		if key.String() != public.String() {
			t.Errorf("read %s, want %s", key, public)
		}
	}
	_, err = ReadSecretKey(publicPath, nil)
	wantError(t, err, "not a minisign secret key")
	_, err = ReadPublicKey(secretPath)
	wantError(t, err, "not a minisign public key")
}
