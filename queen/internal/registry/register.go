package registry

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/store"
)

// Register makes a schema a version of req.Subject, and returns that version. A schema that is already a live version
// changes nothing, so it needs neither a writable mode nor the permission to write. In the mode IMPORT, req names its id.
func (c Caller) Register(ctx context.Context, req Version) (v *Version, err error) {
	if err := c.requireRead(ctx, req.Subject); errors.Is(err, access.ErrDenied) {
		return nil, cmp.Or(c.require(access.Write, req.Subject), err) // the permission that a producer should get
	} else if err != nil {
		return nil, err
	}
	size := len(req.Text)
	if req.Text != "" && req.ID <= 0 && req.Number <= 0 { // most requests end here, without waiting for the subject's changes
		schema, known, err := loader{Caller: c}.match(ctx, req.Subject, req.Schema, false)
		if err != nil {
			return nil, err
		} else if known != nil && known.otherForms == 0 {
			return known, cmp.Or(c.requireUsableRules(ctx, known, req.Schema), c.AwaitStandby(ctx))
		}
		size = max(size, schema.bytes)
	}
	if err := c.admitIfLarge(size); err != nil {
		return nil, err
	}
	err = c.change(ctx, req.Subject, func(state *subjectState) (err error) {
		if req.ID > 0 && state.effective().Mode == ModeImport {
			v, _, err = loader{Caller: c}.importVersion(ctx, state, Import{Version: req})
		} else {
			v, err = c.register(ctx, state, req)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return v, c.takeStoredSchema(ctx, v)
}

func (c Caller) register(ctx context.Context, state *subjectState, req Version) (*Version, error) {
	schema, existing, err := loader{Caller: c}.propose(ctx, req.Subject, req.Schema)
	switch {
	case err != nil:
		return nil, err
	case existing != nil && req.ID > 0 && req.ID != existing.ID:
		return nil, Refuse(CodeIDMismatch, "the schema already has the id %d, and not %d; leave out the id", existing.ID, req.ID)
	case existing != nil && req.Number > 0 && req.Number != existing.Number:
		return nil, Refuse(CodeInvalidSchema, "the schema is already version %d, and not %d; leave out the version", existing.Number, req.Number)
	case existing != nil:
		v, err := c.addForm(ctx, state, existing, req.Schema)
		if err != nil {
			return nil, err
		}
		return v, cmp.Or(c.requireUsableRules(ctx, v, req.Schema), c.AwaitStandby(ctx))
	}
	number, err := state.nextVersion()
	if err := cmp.Or(c.require(access.Write, req.Subject), state.requireWritable(), err); err != nil {
		return nil, err
	}
	switch {
	case state.effective().Mode == ModeImport:
		return nil, Refuse(CodeNotPermitted, "the subject %q is in the mode IMPORT; give the schema an id, or set the mode READWRITE", req.Subject)
	case req.ID > 0:
		return nil, Refuse(CodeNotPermitted, "the subject %q is not in the mode IMPORT; set that mode, or leave out the id", req.Subject)
	case req.Number > 0 && req.Number != number:
		return nil, Refuse(CodeInvalidSchema, "the next version of the subject %q is %d, and not %d; leave out the version", req.Subject, number, req.Number)
	}
	problems, err := c.compare(ctx, state, schema, nil)
	if err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		return nil, Refuse(CodeIncompatible, "Schema being registered is incompatible with an earlier schema for subject %q. %s", req.Subject, strings.Join(problems, " "))
	}
	added, err := c.addVersion(ctx, schema.addArgs(state, number, schema.numbering.Matters()))
	if err != nil {
		return nil, err
	}
	c.logChange("registered a schema", req.Subject, "version", number, "id", added.ID)
	return &Version{Entry: Entry{Subject: req.Subject, Number: number, ID: added.ID}, GUID: added.GUID.String(), Schema: schema.Schema}, nil
}

// propose prepares a schema for registration. It also returns the live version that has the schema, if there is one.
// A new schema inherits the metadata and the rules that it omits, so that a producer cannot drop them by accident.
func (l loader) propose(ctx context.Context, subject string, schema Schema) (*candidate, *Version, error) {
	latest, err := l.findVersion(ctx, subject, Latest, false)
	if err != nil {
		return nil, nil, err
	}
	editsLatest := latest != nil && schema.Text == "" && (schema.Metadata != nil || schema.RuleSet != nil)
	if editsLatest {
		schema.Type, schema.Text, schema.References = latest.Type, latest.Text, latest.References
		l.producer = Producer{}
	}
	l.producer.IsFile = l.producer.IsFile && !isImport(subject) // an import keeps its text
	if latest != nil {                                          // an imported version may have a mistake that a new schema must not
		proposed, existing, err := l.match(ctx, subject, schema, false)
		if err != nil || existing != nil && (!editsLatest || existing.Number == latest.Number) {
			return proposed, existing, err
		}
		if latest.Metadata != nil {
			delete(latest.Metadata.Properties, "confluent:version") // imported versions can have their number here
		}
		schema.Metadata = cmp.Or(schema.Metadata, latest.Metadata)
		if schema.RuleSet == nil {
			schema.RuleSet = latest.RuleSet
		}
	}
	proposed, err := l.prepare(ctx, schema, false)
	if err == nil && !editsLatest {
		err = l.producer.requireOneIndex(subject, proposed.numbering)
	}
	if err == nil {
		proposed, err = l.renumber(ctx, proposed)
	}
	return proposed, nil, err
}

// match returns the version of a subject that has a schema, or nil.
func (l loader) match(ctx context.Context, subject string, schema Schema, deleted bool) (*candidate, *Version, error) {
	wanted, err := l.prepareAny(ctx, schema, true)
	if err != nil {
		return nil, nil, err
	}
	v, err := l.matchContent(ctx, subject, wanted, deleted)
	if err == nil && v == nil && wanted.Type == Protobuf && wanted.invalid == nil { // the release that imported it may not have parsed it
		asText := *wanted
		asText.content = unparsedContent(Schema{Type: Protobuf, Text: schema.Text})
		v, err = l.matchContent(ctx, subject, &asText, deleted)
	}
	switch {
	case err != nil:
	case wanted.numbering.Matters():
		v, err = l.matchNumbering(ctx, subject, wanted, v, deleted)
	case v == nil:
		err = wanted.invalid
	}
	return wanted, v, err
}

// matchContent returns the newest version with the content of wanted, or nil. It prefers a version without further references,
// unless that has other rules.
func (l loader) matchContent(ctx context.Context, subject string, wanted *candidate, deleted bool) (*Version, error) {
	var newest *Version
	for last := int32(math.MaxInt32); ; {
		v, err := l.readVersion(ctx, func() (*store.StoredSchema, error) {
			return l.db.VersionByKey(ctx, wanted.lookupKey(subject), last, deleted)
		})
		if err != nil || v == nil {
			return newest, err
		}
		if wanted.describes(v) {
			if len(v.References) == len(wanted.References) && (newest == nil || annotations(nil, v.RuleSet) == annotations(nil, newest.RuleSet)) {
				return v, nil
			}
			newest = cmp.Or(newest, v)
		}
		last = v.Number - 1
	}
}

// describes reports whether v, which has the same content, also has the references, metadata and rules that c names.
// Serializers know nothing of metadata that was added later, and some inline the types that Avro references provide.
func (c *candidate) describes(v *Version) bool {
	return c.referencesIn(v) &&
		(c.Type != JSONSchema || len(c.References) == len(v.References)) && // only JSON Schema has the same content without a reference that it needs
		(c.Metadata == nil || annotations(c.Metadata, nil) == annotations(v.Metadata, nil)) &&
		(c.RuleSet == nil || annotations(nil, c.RuleSet) == annotations(nil, v.RuleSet))
}

// referencesIn reports whether v has all references of c.
func (c *candidate) referencesIn(v *Version) bool {
	return !slices.ContainsFunc(c.References, func(r Reference) bool { return !slices.Contains(v.References, r) })
}

func (c *candidate) addArgs(state *subjectState, number int32, numbered bool) store.NewSchema {
	stored := document{c.Schema, numbered}
	stored.Metadata = stored.Metadata.orNil()
	return store.NewSchema{
		SubjectChange: state.newChange(),
		Version:       number, LookupKey: c.lookupKey(state.name), Fingerprint: c.fingerprint(), Document: string(Encode(stored)), References: Encode(c.resolved),
	}
}

func (s *Service) addVersion(ctx context.Context, args store.NewSchema) (store.SubjectChanged, error) {
	return s.write(ctx, func() (store.SubjectChanged, error) { return s.db.AddSchema(ctx, &args) })
}

// Lookup returns the version of a subject that has a schema. It may store another form of that version; see addForm.
func (c Caller) Lookup(ctx context.Context, subject string, schema Schema, deleted bool) (*Version, error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	l := loader{Caller: c, lookup: true}
	_, v, err := l.match(ctx, subject, schema, deleted)
	if err == nil && v != nil && v.otherForms > 0 {
		err = c.change(ctx, subject, func(state *subjectState) (err error) {
			_, v, err = l.match(ctx, subject, schema, deleted)
			if err == nil && v != nil {
				v, err = c.addForm(ctx, state, v, schema)
			}
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	if v == nil {
		if _, err := (loader{Caller: c}).prepare(ctx, schema, false); err != nil { // match tolerates the mistakes of imported versions
			return nil, err
		}
		return nil, c.missing(ctx, subject, deleted, Refuse(CodeNoSchema, "Schema not found in the subject %q; register it first", subject))
	}
	return v, c.AwaitStandby(ctx)
}
