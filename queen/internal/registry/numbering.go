package registry

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/protobuf"
)

// This file gives a Protobuf producer an id whose readers number the nested messages as it does. A producer takes the
// indexes from its own code, and a reader from the stored text. See protobuf.Numbering.
//
// The schemas of one shape are the forms of a file. A subject needs only one of them as a live version. If a producer
// needs another form, that is stored as a soft-deleted version, which leaves the subject's latest version as it is.

// formsMax limits the versions of one file that lookups may add to.
const formsMax = 16

// Producer is what a request says about the client that sends a schema.
type Producer struct {
	Language  string // of one of Confluent's clients, such as "go", or ""
	Normalize bool
	// IsFile says that the text is a .proto file that no tool has reordered, and asks for the indexes of protoc.
	IsFile bool
}

// For returns the Caller for a producer's request.
func (c Caller) For(p Producer) Caller {
	c.producer = p
	return c
}

// indexes returns the indexes that p writes if it sends a schema. They are not known for a text with map<K, V>,
// because Go and Java's tools print all fields first, wherever the maps stood in the file.
func (p Producer) indexes(sent protobuf.Numbering) (_ [sha256.Size]byte, known bool) {
	if !p.IsFile && (sent.Descriptor && p.Language == "javascript" || sent.SpelledOut && p.Normalize && p.Language != "go") {
		return sent.Skipped, true
	}
	return sent.Counted, p.IsFile || sent.Descriptor || sent.SpelledOut
}

// isImport reports whether a subject is that of an imported file. No record has its id, so the indexes do not matter.
func isImport(subject string) bool { return strings.HasSuffix(subject, ".proto") }

// form is a version with the shape of the schema that a producer has sent.
type form struct {
	*Version
	protobuf.Numbering
	equal bool // It also has the canonical form of that schema.
}

// formList is sorted from the newest version down.
type formList []*form

// first returns the newest form that passes a test, or nil.
func (all formList) first(test func(*form) bool) *form {
	if i := slices.IndexFunc(all, test); i >= 0 {
		return all[i]
	}
	return nil
}

func (all formList) without(test func(*form) bool) formList {
	return slices.DeleteFunc(slices.Clone(all), test)
}

// forms lists the live and soft-deleted forms of wanted. equal is the choice of matchContent, or nil.
func (l loader) forms(ctx context.Context, subject string, wanted *candidate, equal *Version) (all formList, err error) {
	var work format.Check
	want, known := l.producer.indexes(wanted.numbering)
	visit := func(v *Version) (stop bool, _ error) {
		stored, err := loader{Caller: l.asBroker()}.prepareAny(ctx, v.Schema, true)
		if err != nil {
			return true, err
		}
		f := &form{v, stored.numbering, stored.content == wanted.content}
		switch {
		case f.Shape != wanted.numbering.Shape || !wanted.referencesIn(v):
		case v.Deleted:
			all = append(all, f)
		case f.equal && equal != nil && v.Number > equal.Number: // it has further references
		case wanted.describes(v):
			all = append(all, f)
			stop = f.Only(want) && (known || f.equal)
		}
		return !work.Spend(stored.steps()) || stop, nil
	}
	last, err := l.findNewest(ctx, subject, true, visit)
	if err == nil && work.Exhausted() && equal != nil && equal.Number < last.Number {
		_, err = visit(equal)
	}
	return all, err
}

// matchNumbering returns the version that suits a schema for which protobuf.Numbering matters, or nil. equal is the
// version with its canonical form, or nil.
func (l loader) matchNumbering(ctx context.Context, subject string, wanted *candidate, equal *Version, deleted bool) (*Version, error) {
	all, err := l.forms(ctx, subject, wanted, equal)
	if err != nil {
		return nil, err
	}
	newest := all.first(func(f *form) bool { return !f.Deleted })
	switch {
	case newest == nil && deleted && equal == nil && len(all) > 0:
		return all[0].Version, nil
	case newest == nil:
		return equal, nil
	case deleted || isImport(subject): // the client wants the number of a version, and writes no records with its id
		return cmp.Or(all.first(func(f *form) bool { return f.equal && !f.Deleted }), newest).Version, nil
	}
	want, known := l.producer.indexes(wanted.numbering)
	usable := all
	if known || !l.lookup { // or the producer would miss the rules that its schema has gained
		usable = all.without(func(f *form) bool {
			return annotations(f.Metadata, f.formRules()) != annotations(newest.Metadata, newest.formRules())
		})
	}
	if known && !l.producer.IsFile {
		return l.formFor(usable, wanted.numbering, want, len(all)), nil
	}
	return l.guessForm(usable, wanted.numbering)
}

// formRules returns the rules for another form of a version. It leaves out the migrations, because a consumer
// runs those of every version between the writer's and its own, even if that is soft-deleted.
func (v *Version) formRules() map[string]any {
	rules := maps.Clone(v.RuleSet)
	delete(rules, "migrationRules")
	return rules
}

// formFor returns the version for a producer that writes the indexes want. forms has a live version, and stored counts all forms.
func (l loader) formFor(forms formList, sent protobuf.Numbering, want [sha256.Size]byte, stored int) *Version {
	live := forms.without(func(f *form) bool { return f.Deleted })
	if f := live.first(func(f *form) bool { return f.Only(want) }); f != nil {
		return f.Version
	}
	// During a migration, some consumers still use the other registry, which knows only the imported id.
	imported := live.first(func(f *form) bool {
		return !f.numbered && sent.Misread == "" && (l.lookup && (f.equal || f.InText == want) || f.equal && f.InText == want && f.Counted == want)
	})
	if imported != nil {
		return imported.Version
	}
	if f := forms.first(func(f *form) bool { return f.Only(want) }); f != nil {
		return live[0].withForm(f.Version)
	}
	v := *live[0].Version
	v.otherForms, v.misread = stored, v.numbered && live[0].InText != want && (sent.Confusable || sent.Misread != "")
	return &v
}

// guessForm returns the version for a text with map<K, V>, or nil. forms has a live version.
func (l loader) guessForm(forms formList, sent protobuf.Numbering) (*Version, error) {
	live := forms.without(func(f *form) bool { return f.Deleted })
	equal := live.first(func(f *form) bool { return f.equal })
	counted := live.first(func(f *form) bool { return f.Only(sent.Counted) })
	// The text may be this version with its fields printed first. No tool moves a map behind the nested messages.
	reprinted := live.first(func(f *form) bool { return f.InText == sent.InText && (l.lookup || sent.Counted != sent.Skipped) })
	var chosen *form
	switch {
	case l.producer.IsFile:
		chosen = cmp.Or(counted, equal)
	case l.producer.Language == "go":
		chosen = cmp.Or(counted, equal, reprinted)
	case l.lookup || l.producer.Normalize:
		chosen = cmp.Or(equal, reprinted, counted)
	default:
		chosen = cmp.Or(equal, counted, reprinted)
	}
	switch {
	case chosen == nil:
		return nil, nil
	case l.producer.Language != "go":
		return chosen.Version, nil
	case sent.Misread != "" && live[0].Counted != chosen.Counted:
		return nil, Refuse(CodeInvalidSchema, "Invalid schema: the versions %d and %d of %q give the message %s different indexes, and Go's serializer sends the same text for both. "+
			"Soft-delete the version that is not this producer's file", chosen.Number, live[0].Number, chosen.Subject, sent.Misread)
	}
	// A later form with these indexes came from a producer that shows where its maps stand. But if the file had to be
	// changed to be accepted, that producer is outdated.
	proven := forms.first(func(f *form) bool { return f.Deleted && f.Number > chosen.Number && f.Only(sent.Counted) })
	if proven != nil && chosen != counted && (chosen == equal || sent.Misread == "") {
		return chosen.withForm(proven.Version), nil
	}
	return chosen.Version, nil
}

// withForm returns the version with the id and the schema of another form.
func (v *Version) withForm(other *Version) *Version {
	return &Version{Entry: Entry{Subject: v.Subject, Number: v.Number, ID: other.ID}, GUID: other.GUID, Schema: other.Schema}
}

// addForm returns v in the form that the producer of sent needs, which it stores if match has not found it.
func (c Caller) addForm(ctx context.Context, state *subjectState, v *Version, sent Schema) (*Version, error) {
	if v.otherForms == 0 {
		return v, nil
	}
	// In the mode IMPORT, the importer chooses the ids and the version numbers.
	if cmp.Or(c.require(access.Write, v.Subject), state.requireWritable()) != nil || state.effective().Mode == ModeImport {
		if v.misread {
			return nil, Refuse(CodeNoSchema, "Schema not found: version %d of %q gives the nested messages other indexes than this client, and the mode or the permissions "+
				"allow no copy with its indexes. Declare the nested messages before the maps, or let a producer that may write look the schema up once", v.Number, v.Subject)
		}
		return v, nil
	}
	if v.otherForms >= formsMax {
		return nil, Refuse(CodeTooLarge, "%q already has %d versions of this file with other message indexes or rules; declare its nested messages before its maps", v.Subject, v.otherForms)
	}
	l := loader{Caller: c}
	sent.Metadata, sent.RuleSet = v.Metadata, v.formRules()
	schema, err := l.prepare(ctx, sent, false)
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == CodeInvalidSchema {
		return v, nil // only an import can have stored it, and it cannot be printed
	} else if err != nil {
		return nil, err
	}
	schema, err = l.renumber(ctx, schema)
	if err != nil {
		return nil, err
	}
	number, err := state.nextVersion()
	if err != nil {
		return nil, err
	}
	args := schema.addArgs(state, number, true)
	args.Deleted = true
	added, err := c.addVersion(ctx, args)
	if err != nil {
		return nil, err
	}
	c.logChange("stored a schema with other message indexes", v.Subject, "version", number, "id", added.ID, "of_version", v.Number)
	return v.withForm(&Version{Entry: Entry{ID: added.ID}, GUID: added.GUID.String(), Schema: schema.Schema}), nil
}

// requireOneIndex refuses a new schema whose records some consumers would read as another message. No form prevents that,
// because Go's serializer, and any with use.latest.version, do not tell the registry their indexes.
func (p Producer) requireOneIndex(subject string, sent protobuf.Numbering) error {
	_, known := p.indexes(sent)
	switch {
	case isImport(subject):
		return nil
	case sent.Misread == "" && sent.Confusable && !known && p.Language == "go":
		return Refuse(CodeInvalidSchema, "Invalid schema: a message has a map and several nested messages. Go's serializer does not show their order, so consumers could take "+
			"one for another. Declare those messages at the top level, or first register the .proto file itself: queen schema register %s FILE", subject)
	case sent.Misread == "":
		return nil
	}
	reordered := ""
	if !known {
		reordered = " If the file already does, the client has reordered it, as Go's serializer and Java's tools do: first register the file with queen schema register"
	}
	return Refuse(CodeInvalidSchema, "Invalid schema: the message %s follows a map, so clients disagree on its index, and would read its records as another message. "+
		"Declare the nested messages before the maps, which is a compatible change.%s", sent.Misread, reordered)
}

// renumber rewrites a new schema so that all readers number it as its producer does. It also turns spelled-out entries into maps.
func (l loader) renumber(ctx context.Context, c *candidate) (*candidate, error) {
	sent := c.numbering
	want, known := l.producer.indexes(sent)
	if !sent.SpelledOut && (!known || sent.Counted == sent.Skipped) {
		return c, nil
	}
	rewritten, err := l.rewrite(ctx, c, want == sent.Counted)
	switch refusal, ok := errors.AsType[*Error](err); {
	case !ok || refusal.Code == CodeBusy:
		return rewritten, err
	case sent.Counted == sent.Skipped: // some options cannot be printed, and only Go's deserializer needs the other text
		return c, nil
	default:
		return nil, Refuse(refusal.Code, "Invalid schema: its maps cannot be moved behind its nested messages, groups included; declare those first. %s", refusal.Message)
	}
}

func (l loader) rewrite(ctx context.Context, c *candidate, countEntries bool) (*candidate, error) {
	result, err := l.parseOnce(ctx, fmt.Sprint("renumber ", countEntries), &c.source, func() (parseResult, error) {
		text, err := format.WithAnyVersions(c.input, func(in format.Input) (string, error) { return protobuf.Renumber(in, countEntries) })
		if err != nil {
			return parseResult{}, invalidSchema(c.Type, err)
		}
		return parseResult{text: text}, nil
	})
	if err != nil {
		return nil, err
	}
	schema := c.Schema
	schema.Text = result.text
	rewritten, err := l.prepare(ctx, schema, false)
	if err == nil && rewritten.content != c.content && (!c.numbering.Matters() || rewritten.numbering.Shape != c.numbering.Shape) {
		return nil, Refuse(CodeInvalidSchema, "An unknown option would be lost")
	}
	return rewritten, err
}
