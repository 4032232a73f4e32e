package console

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// cursor holds an offset for each partition number. In a URL it is "0.17_1.42".
type cursor map[int]int64

func (c cursor) String() string {
	var parts []string
	for _, number := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, fmt.Sprintf("%d.%d", number, c[number]))
	}
	return strings.Join(parts, "_")
}

func parseCursor(text string) (cursor, error) {
	c := cursor{}
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '_' }) {
		var number int
		var offset int64
		if _, err := fmt.Sscanf(part, "%d.%d", &number, &offset); err != nil {
			return nil, badInput("the position in this link is damaged; search again")
		}
		c[number] = offset
	}
	return c, nil
}

// messagePage is the result of browsing.
type messagePage struct {
	Messages   []messageView
	Partitions pager   // a page merges at most pageSize partitions
	Search     *search // nil without a filter
	Hidden     int64   // offsets at or after an open transaction
	Backward   bool
	Next       string // URL of the next page, if any
	Newer      string // URL of the messages written after this page, if it shows the newest
}

func (c *Console) browse(r *request) error {
	if !r.caller.Can(admin.ReadQueue, r.Get("topic"), "") {
		return r.redirect(link("/topic/partitions", "topic", r.Get("topic")))
	}
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	page, err := c.readMessages(r, topic)
	r.fail(err)
	var jobs *jobSummary
	if !r.isRefresh() { // following and searching use only the messages
		jobs = r.summarizeJobs(topic.Name, c.summaryWait)
	}
	return r.render("messages", fields{"Topic": topic, "Result": page, "Jobs": jobs})
}

func (c *Console) readMessages(r *request, topic queentype.Queue) (*messagePage, error) {
	q, err := browseQuery(r)
	if err != nil {
		return nil, err
	}
	page := &messagePage{Backward: q.Order == admin.NewestFirst}
	fromNewest := page.Backward && !topic.Fixed && q.Contains == "" // a queue's newest partitions have its newest messages
	if q.Partition == "" {
		page.Partitions = r.pager("page", partitionCountOf(topic))
		if p := &page.Partitions; fromNewest {
			p.From, p.To = p.Total-p.To, p.Total-p.From
			q.Partitions = max(p.To-p.From, 1)
		}
		q.FromPartition, err = r.caller.PartitionNumber(r.ctx, topic, page.Partitions.From)
		if err != nil {
			return nil, err
		}
		if first, err := strconv.ParseUint(r.Get("first"), 10, 31); err == nil && r.Get("cursor") != "" {
			q.FromPartition = int(first)
		}
	}
	q.Queue = topic.Name
	if q.Contains != "" {
		r.startSearch(&q)
	}
	found, err := r.caller.Browse(r.ctx, q)
	if err != nil {
		return nil, err
	}
	for _, m := range found.Messages {
		page.Messages = append(page.Messages, r.viewMessage(topic.Name, m.StoredMessage))
	}
	page.Hidden = found.Hidden
	if q.Contains != "" {
		page.Search = searchProgress(&q, found, &topic)
	}
	if found.Next != nil && (topic.FreeNumbers > 0 || fromNewest) { // a page number does not name the partitions for long
		page.Next = r.Here("cursor", cursor(found.Next), "first", found.NextPartition)
	} else if found.Next != nil && found.NextPartition == q.FromPartition {
		page.Next = r.Here("cursor", cursor(found.Next))
	} else if found.Next != nil {
		page.Next = r.Here("cursor", cursor(found.Next), "page", found.NextPartition/pageSize+1)
	}
	if page.Backward && r.Get("cursor") == "" {
		if numbers := slices.Sorted(maps.Keys(found.Ends)); len(numbers) > pageSize { // a search has gone on to other partitions
			maps.DeleteFunc(found.Ends, func(number int, _ int64) bool { return number >= numbers[pageSize] })
		}
		page.Newer = r.Here("after", cursor(found.Ends))
	}
	return page, nil
}

// browseQuery reads the search form and the position that a link to another page holds.
func browseQuery(r *request) (q admin.BrowseQuery, err error) {
	q = admin.BrowseQuery{Partition: r.Get("partition"), Order: admin.OldestFirst, Partitions: pageSize, Limit: pageSize, Contains: r.Get("q")}
	q.From, err = parseCursor(r.Get("cursor"))
	if err != nil {
		return q, err
	}
	switch start := r.Get("start"); {
	case start == "" || start == "newest":
		q.Order, q.Before = admin.NewestFirst, q.From
		q.From, err = parseCursor(r.Get("after"))
	case start == "oldest" || len(q.From) > 0 && q.Contains == "": // a search needs the start for later partitions
	case start == "offset":
		q.MinOffset, err = r.offsetParam("at")
	case start == "time":
		q.Since, err = r.timeParam("at")
	default:
		err = badInput("start must be newest, oldest, offset or time")
	}
	return q, err
}

var errNoMessage = &statusError{http.StatusNotFound, "this message no longer exists"}

// downloadValue serves the bytes of a message or dead letter as a file that browsers do not render.
func (c *Console) downloadValue(r *request) error {
	if r.Has("timer") {
		t, err := r.pendingTimer()
		if err != nil {
			return err
		}
		return r.download("timer.bin", t.Payload)
	}
	offset, err := r.offsetParam("offset")
	if err != nil {
		return err
	}
	var m queentype.StoredMessage
	if r.Has("letter") {
		m, err = c.deadMessage(r)
	} else {
		m, err = r.caller.Message(r.ctx, r.Get("topic"), r.Get("partition"), offset)
	}
	if err != nil {
		return err
	}
	return r.download(fmt.Sprintf("message-%d.bin", offset), m.Value)
}

// download makes a file the response.
func (r *request) download(name string, content []byte) error {
	r.w.Header().Set("Content-Type", "application/octet-stream")
	r.w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	r.body = content
	return nil
}

// searchTime limits one request of a search, so that the page can show progress.
const searchTime = 2 * time.Second

// search is the state of a search through messages, after one request.
type search struct {
	Percent    int    // of the topic, or of the named partition
	Partitions string // the partitions that are being searched, or all of them at the end
}

// startSearch makes a query search decoded text, in all partitions.
func (r *request) startSearch(q *admin.BrowseQuery) {
	q.TimeMax, q.Decode = r.console.searchTime, r.decodeForSearch
	q.AllPartitions = !r.Has("after") // that position covers only one page of partitions
}

// searchProgress returns how far the search has come in a topic with that many partitions.
func searchProgress(q *admin.BrowseQuery, found *admin.BrowsePage, topic *queentype.Queue) *search {
	partitions := partitionCountOf(*topic)
	if q.Partition != "" {
		partitions = 1
	}
	s := &search{100, plural(partitions, "partition")}
	if found.Next == nil {
		return s
	}
	s.Percent = min(int(100*found.Covered/float64(max(partitions, 1))), 99)
	if partitions > pageSize && topic.FreeNumbers == 0 {
		s.Partitions += fmt.Sprintf(", now in %d–%d", found.NextPartition+1, min(found.NextPartition+pageSize, partitions))
	}
	return s
}

// suggestionsMax limits the topic names offered for completion.
const suggestionsMax = 200

func (c *Console) findID(r *request) error {
	all, err := r.caller.AllQueues(r.ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, q := range all[:min(len(all), suggestionsMax)] {
		names = append(names, q.Name)
	}
	page := fields{"Topics": names, "Result": nil, "Message": nil}
	if r.Get("id") != "" {
		r.fail(c.searchID(r, page))
	}
	return r.render("find", page)
}

// searchID adds the matches to the page, and the message if there is exactly one.
func (c *Console) searchID(r *request, page fields) error {
	found, err := r.caller.FindID(r.ctx, queentype.IDQuery{Queue: r.Get("topic"), Partition: r.Get("partition"), ID: []byte(r.Get("id"))})
	if err != nil {
		return err
	}
	page["Result"] = found
	if len(found.Matches) != 1 || found.Matches[0].MessageID == uuid.Nil {
		return nil
	}
	m, err := r.caller.Message(r.ctx, r.Get("topic"), found.Matches[0].Partition, found.Matches[0].Offset)
	if err == nil {
		view := r.viewMessage(r.Get("topic"), m)
		view.Job = "" // its row has the link
		page["Message"] = view
	}
	return err
}
