package dist

import (
	"crypto/sha512"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const linuxArchive = "tool_v1.0.0_linux-amd64.tar.gz"

func TestBadInputIsRefused(t *testing.T) {
	good := tarOf("tool/tool", "program")
	_, err := ReadDir(t.Context(), writeDir(t, map[string]string{"notes.txt": ""}))
	wantError(t, err, "has no archive")
	for _, test := range []struct{ name, content, want string }{
		{"tool-1.0.0-linux-arm64.tar.gz", good, "misnamed"},
		{"tool_v1.0.0_linux-arm64.tgz", good, "misnamed"},
		{"tool_v1.0.0_linux_arm64.tar.gz", good, "not OS-ARCH"},
		{"Tool_v1.0.0_linux-arm64.tar.gz", good, "lower-case"},
		{"tool_1.0.0_linux-arm64.tar.gz", good, "not a version"},
		{"tool_v1.0_linux-arm64.tar.gz", good, "not a version"},
		{"tool_v1.0.0+5_linux-arm64.tar.gz", good, "not a version"},
		{"tool_nightly-2030-02-31_linux-arm64.tar.gz", good, "not a version"},
		{"tool_v1.0.0_macos-arm64.tar.gz", good, "unknown system"},
		{"tool_v1.0.0_linux-x86_64.tar.gz", good, "unknown processor"},
		{"tool_v1.0.0_windows-amd64.tar.gz", good, ".zip for windows"},
		{"tool_v1.0.1_linux-arm64.tar.gz", good, "keep one version"},
		{linuxArchive, tarOf("tool-1.0/tool", "x"), "not in the folder tool/"},
		{linuxArchive, tarOf("./tool/tool", "x"), "not in the folder tool/"},
		{linuxArchive, tarOf("tool/../tool", "x"), "not in the folder tool/"},
		{linuxArchive, tarOf("tool", "x"), "not in the folder tool/"},
		{linuxArchive, tarOf("tool/", ""), "no files"},
		{linuxArchive, good[:len(good)-4], "cannot read the archive"},
		{linuxArchive, "", "cannot read the archive"},
		{"tool_v1.0.0_windows-amd64.zip", zipOf(`tool\tool.exe`, "x"), "not in the folder tool/"},
		{"tool_v1.0.0_windows-amd64.zip", good, "cannot read the archive"},
		{"my notes.txt", "", "rename the file"},
		{"index.html", "", "uses this name"},
		{"release.key", string(must(testKey(1).key.MarshalText())), "secret key"},
		{"other.product.json", "{}", "matches no product"},
		{"CHANGELOG.md", "caf\xe9", "not UTF-8"},
		{"product.json", "", "expected a JSON object"},
		{"product.json", `{"name": "a"`, "incomplete"},
		{"product.json", "{\n\"licence\": \"MIT\"}", `line 2: unknown or repeated field "licence"`},
		{"product.json", `{"name": "a", "name": "b"}`, "repeated"},
		{"product.json", "{\n\"name\": \"a\",\n// b\n}", "line 3: invalid character '/'"},
		{"product.json", `{"name": 1}`, "must be a string"},
		{"product.json", `{"name": "\u001b[2J"}`, "control characters"},
		{"product.json", `{} {}`, "after the JSON object"},
		{"product.json", `{"date": "01/02/2030"}`, "not a date"},
		{"product.json", `{"homepage": "javascript:alert(1)"}`, "not a URL"},
		{linuxArchive + ".sha512", strings.Repeat("0", 128), "does not match"},
		{"SHA512SUMS", strings.Repeat("0", 128) + "  gone.deb", "missing"},
		{"SHA512SUMS", "abc  " + linuxArchive, "line 1"},
	} {
		_, err := ReadDir(t.Context(), writeDir(t, map[string]string{linuxArchive: good, test.name: test.content}))
		wantError(t, err, test.want)
		wantError(t, err, test.name)
	}
}

func TestFilesFromWindowsAreRead(t *testing.T) {
	archive := tarOf("tool/tool", "program")
	in := publicationOf(t, map[string]string{
		linuxArchive:   archive,
		"product.json": "\ufeff{\r\n  \"name\": \"Café\"\r\n}\r\n",
		"CHANGELOG.md": "\ufeff## 1.0.0\r\n\r\n- first\r\n",
		"SHA512SUMS":   fmt.Sprintf("\ufeff%X *%s\r\n", sha512.Sum512([]byte(archive)), linuxArchive),
		".DS_Store":    "",
	}).Releases[0]
	if in.metadata.Name != "Café" || in.changelog != "## 1.0.0\n\n- first\n" || len(in.others) != 1 {
		t.Errorf("read %+v", in)
	}
}

func TestFilesAreAssignedToProducts(t *testing.T) {
	releases := publicationOf(t, map[string]string{
		"a_v1.0.0_linux-amd64.tar.gz": tarOf("a/a", ""), "b_v2.0.0_linux-amd64.tar.gz": tarOf("b/b", ""),
		"product.json": `{"name": "Common"}`, "b.product.json": `{"name": "B"}`, "b.README.md": "", "a_1.0.0_amd64.deb": "", "LICENSE": "",
	}).Releases
	var got []string
	for _, in := range releases {
		got = append(got, in.metadata.Name+":")
		for _, file := range in.others {
			got = append(got, file.name)
		}
	}
	if want := "Common: LICENSE a_1.0.0_amd64.deb B: LICENSE README.md"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func FuzzParsers(f *testing.F) {
	for _, seed := range []string{linuxArchive, `{"name": "a", "date": "2030-01-31"}`, strings.Repeat("a", 128) + "  x\n", "## 1.0.0\n- <script>\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if a, err := parseArchiveName(text); err == nil && (!strings.HasPrefix(text, a.product+"_"+a.version+"_") || strings.ContainsAny(text, "/\\ \n")) {
			t.Errorf("%q is read as %+v", text, a)
		}
		if m, err := parseMetadata(text); err == nil && m.Homepage != "" && !strings.HasPrefix(strings.ToLower(m.Homepage), "http") {
			t.Errorf("accepted the homepage %q", m.Homepage)
		}
		sums, _ := parseSums(text)
		for name, sum := range sums {
			if len(sum) != 128 || name == "" {
				t.Errorf("accepted the checksum %q of %q", sum, name)
			}
		}
		html := string(renderMarkdown(changesOf(text, "v1.0.0")))
		for _, tag := range markdownTags {
			html = strings.NewReplacer("<"+tag+">", "", "</"+tag+">", "").Replace(html)
		}
		if strings.ContainsAny(html, "<>") {
			t.Errorf("markup remains in %q", html)
		}
	})
}

func TestLeftOut(t *testing.T) {
	dir := writeDir(t, map[string]string{linuxArchive: "", "notes.txt": "", sumsFile: "", "a.sha512": "", "a.cid": "", ".hidden": ""})
	must(0, os.Mkdir(filepath.Join(dir, "docs"), 0o700))
	if got := strings.Join(must(LeftOut(dir)), " "); got != ".hidden a.cid docs" {
		t.Errorf("got %q", got)
	}
}
