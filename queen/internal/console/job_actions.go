package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// Values of the parameter back, which names the page that an action returns to.
const (
	backToTopic = "topic"
	backToJobs  = "jobs"
)

// noticeIDBytes leaves room in a notice for the result's note.
const noticeIDBytes = 40

// back returns the page that the parameter back names, or else fallback.
func (r *request) back(fallback string) string {
	switch r.Get("back") {
	case backToTopic:
		return link("/topic", "topic", r.Get("topic"))
	case backToJobs:
		filter, _ := url.ParseQuery(r.Get("filter")) // apart, because the parameter partition is the job's
		return linkWith("/topic/jobs", filter, append([]any{"topic", r.Get("topic"), "group", r.Get("group")}, r.jobCursors()...))
	}
	return fallback
}

func (r *request) namedJob() (queentype.Job, error) {
	ref, err := r.jobRef()
	if err != nil {
		return queentype.Job{}, err
	}
	return r.caller.Job(r.ctx, ref)
}

// jobQuestion returns the confirmation of an action on a job.
func (r *request) jobQuestion(verb, decline string, j *queentype.Job, text string) confirmation {
	return confirmation{
		Title: verb + " the job " + excerpt(j.ID, previewBytes) + "?", Text: text, Button: verb + " job", Decline: decline,
		Back:    r.back(jobLink("/topic/job", j.Ref())),
		Details: []string{"A job of " + groupLabel(j.Group), fmt.Sprintf("Offset %d of partition %s in %s", j.Offset, j.Partition, j.Queue)},
	}
}

// retryJob asks before a replay, also if the job has died since its page was shown.
func (c *Console) retryJob(r *request) error {
	job, err := r.namedJob()
	if err != nil {
		return err
	}
	if job.State == queentype.JobDead {
		if err := r.caller.Require(admin.ReplayDeadLetters, job.Queue, ""); err != nil {
			return err
		}
		const text = "The job is a dead letter. It is delivered again only to this group, with its original id."
		if ok, err := r.confirmed(r.jobQuestion("Replay", "Leave it dead", &job, text)); !ok {
			return err
		}
	}
	change, err := r.caller.RetryJob(r.ctx, job.Ref())
	if err != nil {
		return err
	}
	if change.Was == queentype.JobDead {
		return r.jobChanged(&change, "Replayed the job "+excerpt(job.ID, noticeIDBytes)+".")
	}
	return r.jobChanged(&change, "The job "+excerpt(job.ID, noticeIDBytes)+" is due now.")
}

func (c *Console) cancelJob(r *request) error {
	job, err := r.namedJob()
	if err != nil {
		return err
	}
	text := "The group will skip this job. Other groups still get it. This cannot be undone."
	if job.State == queentype.JobRunning {
		text = "The job is running. It loses its lease, but what its worker has already done remains. " + text
	}
	question := r.jobQuestion("Cancel", "Keep job", &job, text)
	if job.Kind == "" && !job.Kafka {
		question.Details = append(question.Details, "This creates the group, with all stored messages.")
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	change, err := r.caller.CancelJob(r.ctx, job.Ref())
	if err != nil {
		return err
	}
	return r.jobChanged(&change, "Canceled the job "+excerpt(job.ID, noticeIDBytes)+".")
}

func (c *Console) retryJobs(r *request) error {
	return r.changeJobs(false, &bulkAction{verb: "Retry", done: "Retried", question: confirmation{
		Text: "The jobs become due now, and keep their counts. A held job gets one more attempt, and a dead one is replayed.", Decline: "Leave them",
	}})
}

func (c *Console) cancelJobs(r *request) error {
	return r.changeJobs(true, &bulkAction{verb: "Cancel", done: "Canceled", question: confirmation{
		Text: "The group will skip them. What the workers of running jobs have already done remains. This cannot be undone.", Decline: "Keep jobs",
	}})
}

// changeJobs retries or cancels the group's jobs that match the filter, and have the parameter state if that is set.
func (r *request) changeJobs(cancel bool, a *bulkAction) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	filter, err := r.pageFilter(queentype.ToChange)
	if err != nil {
		return err
	}
	action := queentype.JobAction{Queue: filter.Topic, Group: group, State: queentype.JobState(r.Get("state")), Filter: filter.Filter, Cancel: cancel}
	a.noun, a.question.Back, a.question.Details = strings.TrimSpace(r.Get("state")+" job"), filter.Link("/topic/jobs"), filter.details()
	a.dryRun = func() (queentype.BulkStep, error) {
		dryRun := action
		dryRun.DryRun = true
		return r.caller.ChangeJobs(r.ctx, dryRun)
	}
	a.step = func(ctx context.Context, cursor string) (queentype.BulkStep, error) {
		action.Cursor = cursor
		return r.caller.ChangeJobs(ctx, action)
	}
	return r.runBulk(a)
}

// jobChanged ends an action with its note. If nothing changed, the job's page shows why.
func (r *request) jobChanged(change *queentype.JobChange, notice string) error {
	if !change.Changed {
		return &statusError{http.StatusConflict, "nothing was changed: " + change.Note}
	}
	if change.Note != "" {
		notice += " Note: " + change.Note
	}
	return r.done(r.back(jobLink("/topic/job", change.Job.Ref())), "%s", notice)
}

func (c *Console) pauseGroup(r *request) error {
	return r.setPaused(true, "Paused %s in %s. Its running jobs will finish.", "%s was already paused in %s.")
}

func (c *Console) resumeGroup(r *request) error {
	return r.setPaused(false, "Resumed %s in %s.", "%s was not paused in %s.")
}

// setPaused takes the formats of its notices, for the group and the topic.
func (r *request) setPaused(paused bool, notice, unchanged string) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	name, topic := groupName(group), r.Get("topic")
	changed, err := r.caller.PauseGroup(r.ctx, group, topic, paused)
	if err != nil {
		return err
	}
	if !changed {
		notice = unchanged
	}
	return r.done(r.back(link("/group", "group", name, "topic", topic)), notice, groupLabel(group), topic)
}

// pauseControl is the state of a group in a topic, and the action that changes it.
type pauseControl struct {
	Paused bool
	Action string // empty unless it applies and the user may use it
	CSRF   string
}

// PauseControl takes the group as pages name it, and a value for the parameter back.
func (r *request) PauseControl(topic, group string, paused, kafka bool, back string) pauseControl {
	control, action := pauseControl{Paused: paused, CSRF: r.CSRF}, "/group/pause"
	if paused {
		action = "/group/resume"
	}
	if (paused || !kafka) && r.caller.Can(admin.SeekGroup, topic, engineGroup(group)) {
		control.Action = link(action, "topic", topic, "group", group, "back", back)
	}
	return control
}

// SeesJobs reports whether the user may see the jobs of a group, as pages name it.
func (r *request) SeesJobs(topic, group string) bool {
	return r.caller.Can(admin.Consume, topic, engineGroup(group))
}
