package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"queenmq/queen/access"
	"queenmq/queen/internal/proxy"
	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/rest"
)

// HasRegistry reports whether the console has a built-in registry.
func (r *request) HasRegistry() bool { return r.console.cfg.Schemas != nil }

// UsesOtherRegistry reports whether messages are decoded with an external registry.
func (r *request) UsesOtherRegistry() bool { return r.console.cfg.SchemaRegistry != nil }

// RegistryURL returns the built-in registry's URL at the address that the browser uses.
func (r *request) RegistryURL() string {
	u := url.URL{Scheme: "http", Host: r.http.Host}
	if proxy.UsesHTTPS(r.http) {
		u.Scheme = "https"
	}
	return u.String() + r.console.prefix.Add(rest.Path)
}

// schemas returns the built-in registry, with the user's permissions.
func (r *request) schemas() registry.Caller { return r.console.cfg.Schemas.As(r.ctx, r.User) }

func (c *Console) listSubjects(r *request) error {
	subjects, err := r.subjects("", func(e registry.Entry) bool { return r.searched(e.Subject) && (!e.Deleted || r.Has("deleted")) })
	if err != nil {
		return err
	}
	withID, err := r.versionsWithSearchedID()
	if err != nil {
		return err
	}
	return r.render("schemas", fields{"Subjects": subjects, "WithID": withID})
}

// versionsWithSearchedID includes old and soft-deleted versions, because records can still have their ids.
// It treats an id that the user may not read as an unknown one.
func (r *request) versionsWithSearchedID() (list[subjectRow], error) {
	var versions []registry.Entry
	if id, notID := r.numberParam("q", "schema id"); notID == nil {
		var err error
		versions, err = r.schemas().VersionsOfSchema(r.ctx, id)
		refusal, _ := errors.AsType[*registry.Error](err)
		if err != nil && !errors.Is(err, access.ErrDenied) && (refusal == nil || refusal.Code != registry.CodeNoSchema) {
			return list[subjectRow]{}, err
		}
	}
	return r.subjectRows(paginate(r, "versions", versions), true)
}

// subjectRow is a row in a list of subjects.
type subjectRow struct {
	registry.Summary
	Format, Link string
}

// subjectRows reads the details of one page. Its links lead to the listed versions if pinned is set, and else to the latest.
func (r *request) subjectRows(entries list[registry.Entry], pinned bool) (list[subjectRow], error) {
	page := list[subjectRow]{Pager: entries.Pager}
	if len(entries.Rows) == 0 {
		return page, nil
	}
	summaries, err := r.schemas().Summarize(r.ctx, entries.Rows)
	for _, s := range summaries {
		params := []any{"subject", s.Subject}
		if pinned {
			params = append(params, "version", s.Number)
		}
		page.Rows = append(page.Rows, subjectRow{s, schemaFormats[s.Type].name, link("/schemas/subject", params...)})
	}
	return page, err
}

// topicSubjects lists TOPIC-key, TOPIC-value, and the subjects TOPIC-RECORD of a topic with several types.
func (c *Console) topicSubjects(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	subjects, err := r.subjects(topic.Name+"-", func(e registry.Entry) bool {
		owner, _ := registry.TopicOf(e.Subject)
		return owner == topic.Name
	})
	if err != nil {
		return err
	}
	return r.render("topic_schemas", fields{"Topic": topic, "Subjects": subjects})
}

// subjects counts the matching subjects, and keeps only those of the requested page.
func (r *request) subjects(prefix string, match func(registry.Entry) bool) (list[subjectRow], error) {
	var page list[registry.Entry]
	wanted, _ := strconv.Atoi(r.Get("page"))
	total := 0
	for e, err := range r.schemas().Subjects(r.ctx, prefix) {
		if err != nil {
			return list[subjectRow]{}, err
		}
		if !match(e) {
			continue
		}
		if total/pageSize < max(wanted, 1) { // each page overwrites the one before it
			page.Rows = append(page.Rows[:total%pageSize], e)
		}
		total++
	}
	page.Pager = r.pager("page", total)
	return r.subjectRows(page, false)
}

// findSchema redirects to a version with a schema id. It prefers a subject of the given topic.
func (c *Console) findSchema(r *request) error {
	id, err := r.numberParam("schema", "schema id")
	if err != nil {
		return err
	}
	versions, err := r.schemas().VersionsOfSchema(r.ctx, id)
	if err != nil {
		return err
	}
	best := versions[0]
	for _, v := range versions {
		if topic, _ := registry.TopicOf(v.Subject); topic == r.Get("topic") {
			best = v
		}
	}
	return r.redirect(link("/schemas/subject", "subject", best.Subject, "version", best.Number))
}

// versionRow is a row in the list of a subject's versions.
type versionRow struct {
	registry.Entry
	Previous int32 // 0 for the first
}

// subjectPage shows a version, or its difference from the version in the parameter from.
func (c *Console) subjectPage(r *request) error {
	subject, err := registry.SubjectName(r.Get("subject"))
	if err != nil {
		return err
	}
	versions, err := r.versionRows(subject)
	if err != nil {
		return err
	}
	own, settings, err := r.schemas().Settings(r.ctx, subject)
	if err != nil {
		return err
	}
	view, err := r.viewSchema(subject)
	r.fail(err) // the page still offers the other versions
	if view != nil && r.Has("download") {
		return r.download("schema"+schemaFormats[view.Type].extension, []byte(view.Text))
	}
	shown := versions[0]
	if i := slices.IndexFunc(versions, func(v versionRow) bool { return view != nil && v.Number == view.Number }); i >= 0 {
		shown = versions[i]
	}
	return r.render("subject", fields{
		"Subject": subject, "Topic": r.topicOfSubject(subject), "Own": own, "Settings": settings, "Versions": paginate(r, "page", versions),
		"Schema": view, "From": cmp.Or(shown.Previous, shown.Number), "To": shown.Number,
	})
}

// versionRows returns all versions of a subject, from the newest down. There is at least one.
func (r *request) versionRows(subject string) (rows []versionRow, _ error) {
	versions, err := r.schemas().Versions(r.ctx, subject, true)
	var previous int32
	for _, v := range versions {
		rows, previous = append(rows, versionRow{v, previous}), v.Number
	}
	slices.Reverse(rows)
	return rows, err
}

// topicOfSubject returns the existing topic that a subject belongs to, or "".
func (r *request) topicOfSubject(subject string) string {
	name, shared := registry.TopicOf(subject)
	if shared {
		return ""
	}
	topic, _ := r.console.topicNamed(r.ctx, name) // the page is useful without the link
	return topic.Name
}

// viewSchema reads the one or two versions that the request names.
func (r *request) viewSchema(subject string) (*schemaView, error) {
	v, err := r.versionParam(subject, "version")
	if err != nil {
		return nil, err
	}
	var from *registry.Version
	if r.Get("from") != "" {
		from, err = r.versionParam(subject, "from")
	}
	return viewSchema(from, v), err
}

// versionParam reads the version that a parameter names, by default the latest.
func (r *request) versionParam(subject, name string) (_ *registry.Version, err error) {
	number := int32(registry.Latest)
	if r.Get(name) != "" {
		number, err = r.numberParam(name, "version")
	}
	if err != nil {
		return nil, err
	}
	return r.schemas().Version(r.ctx, subject, number, true)
}
