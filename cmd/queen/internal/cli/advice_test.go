package cli

import (
	"testing"

	"queenmq/queen/client"
)

func TestAdviceFollowsTheCodeAndNotTheText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ code, cause, message, want string }{
		{"forbidden", "login_required", "reworded", loginFix},
		{"forbidden", "", "a group which requires a login", fixes["forbidden"]},
		{"forbidden", "added_later", "denied", fixes["forbidden"]},
		{"unknown_queue", "", `"has pending timers"`, fixes["unknown_queue"]},
	} {
		got := explainRefusal(&client.Error{Code: c.code, Cause: c.cause, Message: c.message}, nil)
		if want := c.message + "; " + c.want; got.Error() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
