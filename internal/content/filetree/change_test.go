package filetree

import (
	"context"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// receive sends the file f, and returns its content in the request that was complete.
func receive(ctx context.Context, f Form) (content string, _ error) {
	f.Paths = []string{"f"}
	_, err := f.Send(ctx, func(body io.Reader, contentType string) error {
		_, options, _ := mime.ParseMediaType(contentType)
		form, err := multipart.NewReader(body, options["boundary"]).ReadForm(1 << 30)
		if err != nil {
			return err
		}
		file, err := form.File["file"][0].Open()
		if err != nil {
			return err
		}
		data, err := io.ReadAll(file)
		content = string(data)
		return err
	})
	return content, err
}

func TestRewrittenFileIsReadAgain(t *testing.T) {
	for name, growth := range map[string]int{"same size": 0, "larger": 100, "smaller": -100} {
		for _, rewrites := range []int{1, 1000} {
			t.Chdir(t.TempDir())
			text, left := strings.Repeat("a", 2*chunkSize), rewrites
			check(t, write("f", text, time.Unix(1e9, 0)))
			var failed error
			got, err := receive(t.Context(), Form{Progress: func(read int64) {
				if left > 0 && read == chunkSize {
					text, left = strings.Repeat(string(text[0]+1), len(text)+growth), left-1
					failed = errors.Join(failed, write("f", text, time.Unix(1e9+int64(text[0]), 0)))
				}
			}})
			if check(t, failed); rewrites == 1 && (err != nil || got != text) || rewrites > 1 && (err == nil || got != "") {
				t.Errorf("%s, %d times: got %d bytes from %.1q, and %v", name, rewrites, len(got), got, err)
			}
		}
	}
}

// The writers are slower than the read, so each read meets a file that rests.
func TestSlowWriters(t *testing.T) {
	for name, c := range map[string]struct {
		content func(step int) string
		passes  bool
	}{
		"in place":  {func(step int) string { return strings.Repeat("n", step) + strings.Repeat("o", 9999-step) }, false},
		"repeating": {func(step int) string { return strings.Repeat("n", 1+step%5) }, false},
		"appending": {func(step int) string { return strings.Repeat("n", 1+step) }, true},
	} {
		t.Chdir(t.TempDir())
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			check(t, write("f", c.content(0), time.Now()))
			go func() {
				for step := 1; ; step++ {
					select {
					case <-ctx.Done():
						return
					case <-time.After(731 * time.Millisecond):
						_ = errors.Join(os.WriteFile("f", []byte(c.content(step)), 0o600), os.Chtimes("f", time.Now(), time.Now()))
					}
				}
			}()
			if _, err := receive(ctx, Form{Options: Options{Settle: time.Second}}); (err == nil) != c.passes {
				t.Errorf("%s: %v", name, err)
			}
			stop()
		})
	}
}

func TestFileThatGrowsAsFastAsItIsRead(t *testing.T) {
	t.Chdir(t.TempDir())
	text := "x"
	check(t, write("f", text, time.Now()))
	got, err := receive(t.Context(), Form{Progress: func(int64) {
		if len(text) < 1000 {
			text += "x"
			_ = write("f", text, time.Now())
		}
	}})
	if err != nil || got == "" || len(got) > 100 {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}
