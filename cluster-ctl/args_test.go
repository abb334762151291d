package main

import (
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestReorderArgs(t *testing.T) {
	tests := []struct{ name, in, want string }{
		{"nothing", "ctl", "ctl"},
		{"already in order", "ctl --enc json pin ls", "ctl --enc json pin ls"},
		{"global flag at the end", "ctl status CID --enc json", "ctl --enc json status -- CID"},
		{"value after =", "ctl status CID --enc=json", "ctl --enc=json status -- CID"},
		{"command's flag at the end", "ctl pin add CID --name x --wait", "ctl pin add --name x --wait -- CID"},
		{"between group and command", "ctl pin --enc json ls", "ctl --enc json pin ls"},
		{"the command's -s is not the program's", "ctl add file -s size-1024", "ctl add -s size-1024 -- file"},
		{"the program's -s before the command", "ctl -s id", "ctl -s id"},
		{"standard input", "ctl add - -w", "ctl add -w -- -"},
		{"a file named as a command", "ctl add pin", "ctl add -- pin"},
		{"after --", "ctl add -q -- -odd --enc", "ctl add -q -- -odd --enc"},
		{"several short flags", "ctl add dir -rw", "ctl add -rw -- dir"},
		{"unknown flag stays with the command", "ctl id --bogus", "ctl id --bogus"},
		{"unknown command", "ctl bogus x", "ctl bogus x"},
		{"unknown command with a flag", "ctl staus --filter error --enc json", "ctl --enc json staus --filter error"},
		{"unknown command of a group with a flag", "ctl pin ad CID --name x", "ctl pin -- ad CID --name x"},
		{"unknown flag before a value", "ctl --hots a id", "ctl --hots a id"},
		{"help drops the arguments", "ctl pin add CID -h", "ctl pin add -h"},
		{"help as a value", "ctl pin add CID --name --help", "ctl pin add --name --help -- CID"},
		{"value is missing", "ctl id --enc", "ctl --enc id"},
		{"completion is left alone", "ctl pin add --na --generate-bash-completion", "ctl pin add --na --generate-bash-completion"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			app := (&program{}).app()
			if got := strings.Join(cliutil.ReorderArgs(app, strings.Fields(tt.in)), " "); got != tt.want {
				t.Errorf("arrange(%q) = %q, want %q", tt.in, got, tt.want)
			}
		})
	}
}

func TestNames(t *testing.T) {
	var asked api.Cid
	service := &fake.Service{
		OnPin:   func(r api.PinRequest) (api.PinResult, error) { asked = r.Cid; return api.PinResult{}, nil },
		OnUnpin: func(r api.UnpinRequest) (api.PinResult, error) { asked = r.Cid; return api.PinResult{}, nil },
	}
	server := httptest.NewServer(restapi.New(service, service, restapi.Config{}))
	defer server.Close()
	for _, command := range []string{"add", "rm"} {
		apitest.CheckNames(t, func(text string, resolve func(api.Path) (api.Cid, error)) (api.Cid, error) {
			service.OnResolve, asked = resolve, api.Cid{}
			var out, failed strings.Builder
			p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &failed}}
			if p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "pin", command, "--no-status", "--", text}) != exitOK {
				return asked, errors.New(failed.String())
			}
			if slices.Contains([]string{" " + storedCid, storedCid + " ", "ipfs/" + storedCid, "%2Fipfs%2F" + storedCid}, text) && asked.String() == storedCid {
				return api.ParseCid(text) // unlike the APIs, the command line reads these as pasted links
			}
			return asked, nil
		})
	}
}
