package registry

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/protobuf"
)

// This file gives a Protobuf producer an id whose readers number the nested messages as it does. A producer takes the
// indexes from its own code, and a reader from the stored text. See protobuf.Numbering.

// Producer is what a request says about the client that sends a schema.
type Producer struct {
	Language  string // of one of Confluent's clients, such as "go", or ""
	Normalize bool
	// CountEntries asks for the indexes of protoc, for a .proto file.
	CountEntries bool
	// Exact says that the text is the file itself, so a version with its maps elsewhere is another schema.
	Exact bool
}

// For returns the Caller for a producer's request.
func (c Caller) For(p Producer) Caller {
	c.producer = p
	return c
}

// indexes returns the indexes that p writes if it sends a schema. They are not known for a text with map<K, V>,
// because Go and Java's tools print all fields first, wherever the maps stood in the file.
func (p Producer) indexes(sent protobuf.Numbering) (_ [sha256.Size]byte, known bool) {
	if !p.CountEntries && (sent.Descriptor && p.Language == "javascript" || sent.SpelledOut && p.Normalize && p.Language != "go") {
		return sent.Skipped, true
	}
	return sent.Counted, p.CountEntries || sent.Descriptor || sent.SpelledOut
}

// fit says how well a version of the same shape suits a producer.
type fit int

const (
	unfit fit = iota
	fair
	good
	best
)

// versionSearch looks for the version that suits a producer best.
type versionSearch struct {
	loader
	wanted *candidate
	equal  *Version // the choice of matchContent, or nil
	// isImport is set for the subject of an imported file. No record has its id, so the indexes do not matter.
	isImport bool
	// loose accepts a version with its maps elsewhere for a text whose indexes are not known, instead of adding one.
	loose bool

	work       format.Check
	newest     *Version // of the same shape
	superseded bool     // The latest version has another shape.
	found      *Version
	foundFit   fit
}

// fit judges a stored schema of the same shape.
func (s *versionSearch) fit(c *candidate) fit {
	stored, sent, equal, fromGo := c.numbering, s.wanted.numbering, c.content == s.wanted.content, s.producer.Language == "go"
	want, known := s.producer.indexes(sent)
	allAgree := stored.InText == want && stored.Counted == want
	switch {
	case s.isImport && equal, allAgree && (known || equal || fromGo):
		return best
	case s.isImport, known && s.lookup && stored.InText == want:
		return good
	case known:
		return unfit
	case equal && fromGo:
		return good
	case equal:
		return best
	case s.loose && stored.InText == sent.InText: // Java has parsed the text and printed it again
		return good
	case allAgree:
		return fair
	}
	return unfit
}

// matchNumbering returns the version that suits a schema for which protobuf.Numbering matters, or nil. equal is the
// version with its canonical form, or nil.
func (l loader) matchNumbering(ctx context.Context, subject string, wanted *candidate, equal *Version, deleted bool) (*Version, error) {
	s := &versionSearch{loader: l, wanted: wanted, equal: equal, isImport: strings.HasSuffix(subject, ".proto")}
	s.lookup = l.lookup && !l.producer.Exact
	s.loose = s.lookup || l.producer.Normalize
	if !s.loose && !l.producer.Exact {
		state, err := l.state(ctx, subject)
		if err != nil {
			return nil, err
		}
		normalize := state.effective().Normalize
		s.loose = normalize != nil && *normalize
	}
	_, err := l.findNewest(ctx, subject, deleted, func(v *Version) (bool, error) {
		err := s.consider(ctx, v)
		return s.foundFit == best || s.work.Exhausted(), err
	})
	if err == nil && equal != nil && s.work.Exhausted() {
		err = s.consider(ctx, equal)
	}
	switch {
	case err != nil || s.found != nil || equal == nil:
		return s.found, err
	case !equal.numbered && (s.lookup || s.superseded): // its producers must keep running, and must not make an old schema the latest
		return equal, nil
	case s.lookup:
		return nil, Refuse(CodeNoSchema, "Schema not found: version %d of %q has this schema, but its readers give other indexes to the nested messages that follow a map. "+
			"Let this producer register its schema once, or declare nested messages before maps", equal.Number, subject)
	}
	return nil, nil
}

// consider visits the next older version.
func (s *versionSearch) consider(ctx context.Context, v *Version) error {
	stored, err := loader{Caller: s.As(ctx, nil)}.prepareAny(ctx, v.Schema, true)
	if err != nil {
		return err
	}
	s.work.Spend(stored.steps())
	if stored.numbering.Shape != s.wanted.numbering.Shape || !s.wanted.describes(v) {
		s.superseded = s.superseded || s.newest == nil
		return nil
	}
	if s.equal != nil && v.Number > s.equal.Number && stored.content == s.wanted.content {
		s.newest = cmp.Or(s.newest, s.equal)
		return nil // it has further references
	}
	s.newest = cmp.Or(s.newest, v)
	if !s.lookup && annotations(v.Metadata, v.RuleSet) != annotations(s.newest.Metadata, s.newest.RuleSet) {
		return nil // the producer would miss the rules that its schema has gained since
	}
	if f := s.fit(stored); f > s.foundFit {
		s.found, s.foundFit = v, f
	}
	return nil
}

// renumbers reports whether a schema differs from a version at most in the indexes of its messages, its metadata and its rules.
func (c Caller) renumbers(ctx context.Context, schema *candidate, v *Version) (bool, error) {
	if !schema.numbering.Matters() || len(schema.References) != len(v.References) || !schema.referencesIn(v) {
		return false, nil
	}
	stored, err := loader{Caller: c}.prepareAny(ctx, v.Schema, true)
	return err == nil && stored.numbering.Shape == schema.numbering.Shape, err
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
