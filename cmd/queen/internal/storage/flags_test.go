package storage

import (
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
)

type serve struct{ ServeFlags }

func (s *serve) RejectUnused(set command.SetFlags) error { return s.CheckStorage(set) }

func (*serve) Run(*command.Env) error { return nil }

func TestFlagsAreChecked(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--object-store=file:///a --direct-min-bytes=64KiB --object-delete-delay=7d --merge-after=0": "",

		"--object-store=/a": "file:///DIR", "--object-store=": "empty", "--default-storage=direct": "without --object-store",
		"--object-erase-after=1d": "without --object-store",
	} {
		var out strings.Builder
		var grammar struct {
			Serve serve `cmd:""`
		}
		code := command.Run(&command.Env{Stdout: &out, Stderr: &out}, &grammar, strings.Fields("serve "+args))
		if (code == 0) != (want == "") || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, %q; want %q", args, code, &out, want)
		}
	}
}
