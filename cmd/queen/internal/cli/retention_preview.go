package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

// retentionFlags belong to the commands that can change a queue's retention.
type retentionFlags struct {
	DryRun bool `help:"Change nothing. Show the result, and how many messages it would delete."`
	Yes    bool `help:"Confirm a change that deletes unfinished messages. Required for that at a terminal."`
}

// repeatedRefusals are the statuses of a dry run that the change itself gets too.
var repeatedRefusals = []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusConflict}

// announceDeletion says what a change will delete, as the broker's dry run has counted it, or that the count has failed. It stops
// a person who has not confirmed a possible loss of unfinished messages.
func (f *retentionFlags) announceDeletion(env *command.Env, queue string, deletes *api.Deletion, err error) error {
	refusal, refused := errors.AsType[*client.Error](err)
	var text string
	switch {
	case err != nil && (f.DryRun || !refused):
		return err
	case refused && slices.Contains(repeatedRefusals, refusal.Status), err == nil && (deletes == nil || deletes.Messages == 0):
		return nil
	case refused:
		text = fmt.Sprintf("cannot count the messages that this change of %s may delete (%s)", excerpt(queue), refusal.Message)
	default:
		text = fmt.Sprintf("this change of %s %s", excerpt(queue), queentype.Deletion(*deletes))
	}
	if (refused || deletes.Unfinished > 0) && !f.Yes && !f.DryRun && terminal.Interactive(env.Stdin, env.Stderr) {
		return command.Exit(command.ExitUsage, fmt.Errorf("%s; confirm with --yes", text))
	}
	notice(env, "%s", text)
	return nil
}

// configure sends a request to /configure after its dry run, or with --dry-run only that.
func (f *retentionFlags) configure(env *command.Env, broker *client.Client, request api.ConfigureRequest) (api.QueueConfigured, error) {
	request.DryRun = true
	preview, err := broker.Configure(env.Ctx, request)
	if err := f.announceDeletion(env, request.Queue, preview.Deletes, err); err != nil || f.DryRun {
		return preview, err
	}
	request.DryRun = false
	return broker.Configure(env.Ctx, request)
}
