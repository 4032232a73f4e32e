package console

import (
	"cmp"
	"fmt"
	"strings"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

func (c *Console) settingsPage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	for _, section := range settingSections {
		for _, s := range section.Settings {
			// After a failed save or a declined review, the form keeps the user's input.
			if r.form == "" || !r.Has(s.Name) {
				r.Set(s.Name, s.get(&topic.Options))
				r.Set("was."+s.Name, r.Get(s.Name))
			}
		}
	}
	configs, _ := c.cfg.Topics.Configs(&topic)
	return r.render("settings", fields{"Configs": configs, "Topic": topic, "Sections": settingSections, "Advice": adviceList(catalog.OptionWarnings(&topic)...)})
}

// changedSettings returns a patch of only the fields that the user edited, so that it
// cannot undo a change made since the form was loaded.
func changedSettings(r *request) (patch queentype.OptionsPatch, changed []setting, err error) {
	patch = queentype.OptionsPatch{Merge: true, Existing: true}
	for _, section := range settingSections {
		for _, s := range section.Settings {
			if !r.Has(s.Name) || r.Get(s.Name) == r.Get("was."+s.Name) {
				continue
			}
			if err := s.set(&patch, strings.TrimSpace(r.Get(s.Name))); err != nil {
				return patch, nil, badInput("%s %v", s.Label, err)
			}
			changed = append(changed, s)
		}
	}
	return patch, changed, nil
}

func (c *Console) saveSettings(r *request) error {
	name := r.Get("topic")
	back := link("/topic/settings", "topic", name)
	patch, changed, err := changedSettings(r)
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		return r.done(back, "Nothing was changed.")
	}
	patch.Validate = true
	preview, err := r.caller.Configure(r.ctx, name, patch)
	if err != nil {
		return err
	}
	question := confirmation{
		Title: "Change the settings of " + name + "?", Button: "Apply changes", Decline: "Keep editing", Back: back,
		Text: "Changes also apply to stored messages. Lower retention limits and compaction delete messages permanently.",
	}
	for _, s := range changed {
		question.Details = append(question.Details, fmt.Sprintf("%s: %s → %s",
			s.Label, cmp.Or(s.get(&preview.Before), "none"), cmp.Or(s.get(&preview.Queue.Options), "none")))
	}
	question.Advice = adviceList(catalog.PatchRequest(&patch).Warnings(&preview.Queue)...)
	if r.Get("confirm") == "" {
		describeDeletion(r, &preview, &question)
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	patch.Validate = false
	if _, err := r.caller.Configure(r.ctx, name, patch); err != nil {
		return err
	}
	return r.done(back, "Saved %s.", plural(len(changed), "setting"))
}

// describeDeletion adds to a question how many messages the change deletes. A count that fails must not prevent the change.
func describeDeletion(r *request, change *queentype.Configured, question *confirmation) {
	switch deletion, err := r.caller.PreviewRetention(r.ctx, change); {
	case err != nil:
		question.Text = "The messages that this change deletes could not be counted. " + question.Text
	case deletion.Messages > 0:
		question.Text, question.Button = "This change "+deletion.String()+".", "Apply changes and delete"
	}
}
