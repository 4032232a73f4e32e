package console

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// linkedIDBytesMax limits the id in a link. The partition and offset suffice without it.
const linkedIDBytesMax = 256

// jobRow is a job with its text and links.
type jobRow struct {
	queentype.Job
	Name, KeyText string
	Link          string
	Retry, Cancel string // URLs of the actions; empty unless they apply and the user may use them
	CSRF          string
}

// jobLink addresses a job as Job.Ref does. The id is in hex, because a form does not return every byte
// unchanged. It keeps an old link from naming another job once the topic or partition is recreated.
func jobLink(page string, ref queentype.JobRef, pairs ...any) string {
	if len(ref.ID) <= linkedIDBytesMax {
		pairs = append(slices.Clip(pairs), "idHex", hex.EncodeToString(ref.ID))
	}
	return link(page, append([]any{"topic", ref.Queue, "group", groupName(ref.Group), "partition", ref.Partition, "offset", *ref.Offset}, pairs...)...)
}

// jobRef reads the parameters of jobLink or of the look-up form.
func (r *request) jobRef() (ref queentype.JobRef, err error) {
	ref = queentype.JobRef{Queue: r.Get("topic"), ID: []byte(r.Get("id")), Partition: r.Get("partition")}
	ref.Group, err = r.group()
	if err != nil {
		return ref, err
	}
	if r.Has("idHex") {
		ref.ID, err = hex.DecodeString(r.Get("idHex"))
		if err != nil {
			return ref, badInput("the id in this link is damaged; look the job up again")
		}
	}
	if r.Get("offset") != "" {
		ref.Offset = new(int64)
		*ref.Offset, err = r.offsetParam("offset")
	}
	return ref, err
}

// viewJob adds pairs to the URLs of the actions.
func (r *request) viewJob(j *queentype.Job, pairs ...any) jobRow {
	row := jobRow{Job: *j, Name: excerpt(j.ID, previewBytes), KeyText: excerpt(j.Key, previewBytes), Link: jobLink("/topic/job", j.Ref()), CSRF: r.CSRF}
	dead := j.State == queentype.JobDead
	if j.State == queentype.JobHeld || j.State == queentype.JobRetrying && j.NextRun.After(time.Now()) || dead && r.caller.Can(admin.ReplayDeadLetters, j.Queue, "") {
		row.Retry = jobLink("/topic/retry-job", j.Ref(), pairs...)
	}
	if !dead && j.State != queentype.JobFinished && !j.Kafka {
		row.Cancel = jobLink("/topic/cancel-job", j.Ref(), pairs...)
	}
	return row
}

func (r *request) jobRows(jobs []queentype.Job, pairs ...any) (rows []jobRow) {
	for i := range jobs {
		rows = append(rows, r.viewJob(&jobs[i], pairs...))
	}
	return rows
}

// groupChoice is the state of the field that selects a group.
type groupChoice struct {
	Groups   []queentype.GroupLag
	Selected string // as pages name it; empty if there is none for the user
	Unread   bool   // the topic has no group yet

	count *queentype.Count // nil while it is being counted
}

// chooseGroup sets the parameter group if it is missing.
func (r *request) chooseGroup(topic string) (choice groupChoice, err error) {
	choice.count, err = awaitCount(r, func(ctx context.Context) (*queentype.Count, error) { return r.caller.CountQueue(ctx, topic) })
	if err != nil {
		return choice, err
	}
	groups := r.jobGroups(choice.count)
	choice.Unread = choice.count != nil && len(choice.count.Groups) == 0
	if r.Get("group") == "" {
		r.Set("group", r.likelyGroup(topic, groups))
	}
	choice.Selected = r.Get("group")
	if choice.Selected == "" {
		return choice, nil
	}
	group, err := r.group()
	if err != nil {
		return choice, err
	}
	choice.Groups = groups[:min(len(groups), suggestionsMax)]
	if !slices.ContainsFunc(choice.Groups, func(g queentype.GroupLag) bool { return g.Group == group }) {
		choice.Groups = append(choice.Groups, queentype.GroupLag{Group: group})
	}
	return choice, r.caller.Require(admin.Consume, topic, group)
}

// likelyGroup prefers a group whose jobs the broker hands out. It returns an empty name if there is no group.
func (r *request) likelyGroup(topic string, groups []queentype.GroupLag) string {
	if len(groups) == 0 {
		if r.caller.Can(admin.Consume, topic, "") {
			if _, err := r.groupDelivery(topic, ""); !errors.Is(err, queentype.ErrUnknownGroup) {
				return groupName("")
			}
		}
		return ""
	}
	for _, g := range groups[:min(len(groups), groupsChecked)] {
		if !mayBeKafka(g) {
			return groupName(g.Group)
		}
		delivery, err := r.groupDelivery(topic, g.Group)
		if err != nil || len(groups) == 1 {
			break
		}
		if !delivery.Kafka {
			return groupName(g.Group)
		}
	}
	return groupName(groups[0].Group)
}

// groupDelivery returns a page for its fields Paused and Kafka, if that takes little time.
func (r *request) groupDelivery(topic, group string) (queentype.JobPage, error) {
	ctx, cancel := context.WithTimeout(r.ctx, r.console.summaryWait)
	defer cancel()
	return r.caller.Jobs(ctx, queentype.JobQuery{Queue: topic, Group: group, State: queentype.JobRunning, Limit: 1})
}

// jobList is a page of the jobs in one state. Its cursor is the parameter named after the state.
type jobList struct {
	Rows        []jobRow
	First, Next string // URLs; empty at the ends
	Filtered    bool
	All         *jobButtons // nil unless they apply
}

// jobButtons retry or cancel all jobs of a list, or of the page.
type jobButtons struct {
	State         string // empty for the whole page
	Matching      bool   // the list has a filter
	Retry, Cancel string // URLs
	CSRF          string
}

func (r *request) jobButtons(state queentype.JobState, filter pageFilter) *jobButtons {
	b := &jobButtons{State: string(state), Matching: filter.Narrows(), CSRF: r.CSRF, Cancel: filter.Link("/topic/cancel-jobs", "state", string(state))}
	if state != queentype.JobWaiting && state != queentype.JobRunning {
		b.Retry = filter.Link("/topic/retry-jobs", "state", string(state))
	}
	return b
}

// jobCursors returns the parameters that keep each list on its page.
func (r *request) jobCursors() []any {
	return []any{"held", r.Get("held"), "retrying", r.Get("retrying"), "running", r.Get("running"), "waiting", r.Get("waiting")}
}

// jobList also returns the start of the list, which has the total.
func (r *request) jobList(state queentype.JobState, filter pageFilter) (shown jobList, start queentype.JobPage, _ error) {
	group, param := r.Get("group"), string(state)
	q := queentype.JobQuery{Queue: r.Get("topic"), Group: engineGroup(group), State: state, Filter: filter.Filter, Cursor: r.Get(param), Limit: pageSize}
	page, err := r.caller.Jobs(r.ctx, q)
	if err != nil {
		return shown, start, err
	}
	shown.Filtered = filter.Narrows()
	_, filterQuery, _ := strings.Cut(link("", filter.pairs()...), "?")
	shown.Rows = r.jobRows(page.Jobs, append(r.jobCursors(), "back", backToJobs, "filter", filterQuery)...)
	if len(page.Jobs) > 0 && !page.Kafka {
		shown.All = r.jobButtons(state, filter)
	}
	if page.Next != "" {
		shown.Next = r.Here("group", group, param, page.Next)
	}
	if q.Cursor == "" {
		return shown, page, nil
	}
	shown.First = r.Here("group", group, param, "")
	q.Cursor, q.Limit = "", 1
	start, err = r.caller.Jobs(r.ctx, q)
	return shown, start, err
}

func (c *Console) listJobs(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	choice, err := r.chooseGroup(topic.Name)
	if err != nil {
		return err
	}
	page := fields{"Topic": topic, "Choice": choice, "Counts": nil, "Counting": choice.count == nil, "Problem": "", "BadFilter": false}
	if choice.Selected == "" {
		return r.render("jobs", page)
	}
	filter, err := r.pageFilter(queentype.ToList)
	if err == nil {
		err = r.addJobLists(page, filter, choice.count)
	}
	if err != nil && r.hasFilter() { // the form stays, so that the filter can be corrected
		if r.Error == "" { // keep the error of a failed action
			r.fail(err)
		}
		page["BadFilter"] = true
		err = r.addJobLists(page, pageFilter{Topic: filter.Topic, Group: filter.Group}, choice.count)
	}
	if err != nil {
		return err
	}
	return r.render("jobs", page)
}

// addJobLists adds the lists and counts of the jobs that match a filter.
func (r *request) addJobLists(page fields, filter pageFilter, count *queentype.Count) error {
	retrying, retryingStart, err := r.jobList(queentype.JobRetrying, filter)
	if err != nil {
		return err
	}
	running, runningStart, err := r.jobList(queentype.JobRunning, filter)
	if err != nil {
		return err
	}
	held, heldStart, err := r.jobList(queentype.JobHeld, filter)
	if err != nil {
		return err
	}
	if filter.Narrows() {
		count = nil // the lag includes the jobs that do not match
	} else if !retryingStart.Kafka {
		page["Waiting"], _, err = r.jobList(queentype.JobWaiting, filter)
		if err != nil {
			return err
		}
	}
	counts := newJobCounts(filter.Topic, engineGroup(filter.Group), retryingStart, heldStart)
	counts.setRunning(runningStart, count)
	_, err = awaitCount(r, func(ctx context.Context) (*jobCounts, error) { return counts, r.countDead(ctx, counts, filter.Filter) })
	if err != nil {
		_, page["Problem"] = r.explain(err)
	} else if counts.Dead == unknownCount {
		page["Counting"] = true
	}
	page["All"] = r.jobButtons("", filter)
	page["Filter"], page["Counts"], page["Retrying"], page["Running"], page["Held"] = filter, counts, retrying, running, held
	return nil
}

// jobPage keeps its form after a failed look-up, so that the user can say more.
func (c *Console) jobPage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	choice, err := r.chooseGroup(topic.Name)
	if err != nil {
		return err
	}
	page := fields{"Topic": topic, "Choice": choice, "Counting": choice.count == nil, "Job": nil, "Behind": nil, "Message": nil, "Partitions": nil}
	if choice.Selected != "" {
		if err := r.lookUpJob(page); r.Error == "" { // keep the error of a failed action
			r.fail(err)
		}
	}
	return r.render("job", page)
}

// lookUpJob adds the job and its message to the page, or the partitions among which the user must choose.
func (r *request) lookUpJob(page fields) error {
	ref, err := r.jobRef()
	if err != nil {
		return err
	}
	if len(ref.ID) == 0 && ref.Offset == nil {
		return badInput("enter an id, or a partition and an offset")
	}
	job, err := lookUpAsShown(string(ref.ID), queentype.ErrUnresolvable, func(id string) (queentype.Job, error) {
		named := ref
		named.ID = []byte(id)
		return r.caller.Job(r.ctx, named)
	})
	if errors.Is(err, queentype.ErrInvalidRequest) && ref.Partition == "" && ref.Offset == nil {
		ctx, cancel := context.WithTimeout(r.ctx, r.console.countWait)
		defer cancel()
		found, _ := r.caller.FindID(ctx, queentype.IDQuery{Queue: ref.Queue, ID: ref.ID}) // err names some of them too
		partitions := slices.CompactFunc(found.Matches, func(a, b queentype.IDMatch) bool { return a.PartitionID == b.PartitionID })
		page["Partitions"] = partitions[:min(len(partitions), pageSize)]
	}
	if err != nil {
		return err
	}
	row := r.viewJob(&job)
	page["Job"] = row
	if job.Behind != nil {
		page["Behind"] = r.viewJob(job.Behind)
	}
	if !r.Has("id") && row.Name == string(job.ID) && !strings.ContainsAny(row.Name, "\r\n") {
		// In the form, a link's partition and offset would contradict the next id.
		r.Set("id", row.Name)
		r.Del("partition")
		r.Del("offset")
	}
	if m, err := r.caller.Message(r.ctx, job.Queue, job.Partition, job.Offset); err == nil { // a job can outlast it
		view := r.viewMessage(job.Queue, m)
		view.Job = ""
		page["Message"] = view
	}
	return nil
}
