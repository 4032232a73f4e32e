package consumergroup

import (
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/google/uuid"
)

// regexSubscription is a regular expression that members subscribe to.
type regexSubscription struct {
	re      *regexp.Regexp
	members int
	bytes   int         // counted against Limits.BytesMax
	topics  []uuid.UUID // matches in the group's image, sorted
}

// RegexLengthMax limits the length of a subscription regex. Apache Kafka has no such limit.
const RegexLengthMax = 4096

// regexStepsMax limits the instructions of a compiled regex. A short regex with counted
// repetition could otherwise take hundreds of megabytes. Without counted repetition, a regex
// has at most two steps per byte.
const regexStepsMax = 2*RegexLengthMax + 16

// regexStepBytes estimates the memory of one step.
const regexStepBytes = 64

// CheckRegex validates a subscription regex and estimates its compiled size in steps.
func CheckRegex(regex string) (steps int, err error) {
	parsed, err := syntax.Parse(regex, syntax.Perl)
	if err != nil {
		return 0, err
	}
	steps = stepsOf(parsed)
	if steps > regexStepsMax {
		return 0, fmt.Errorf("the regular expression is too large: it compiles to %d steps and the limit is %d; use less counted repetition", steps, regexStepsMax)
	}
	if _, err := syntax.Parse(anchored(regex), syntax.Perl); err != nil {
		return 0, fmt.Errorf(`the regular expression must end each \Q with \E and must not nest too deeply: %w`, err)
	}
	return steps, nil
}

func anchored(regex string) string { return "^(?:" + regex + ")$" }

// stepsOf estimates the instructions of a compiled regex. A large character class counts as
// several.
func stepsOf(re *syntax.Regexp) int {
	within := 0
	for _, sub := range re.Sub {
		within += stepsOf(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpCharClass:
		return 1 + len(re.Rune)/16
	case syntax.OpAlternate:
		return within + len(re.Sub)
	case syntax.OpRepeat: // the parser limits nested counts to a product of 1,000
		return max(re.Min, re.Max, 1) * (within + 1)
	case syntax.OpCapture, syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpConcat:
		return within + 2
	default:
		return 1
	}
}

// compileRegex compiles a subscription regex, anchored to match whole topic names.
func compileRegex(regex string) (*regexSubscription, error) {
	steps, err := CheckRegex(regex)
	if err != nil {
		return nil, err
	}
	re, err := regexp.Compile(anchored(regex))
	return &regexSubscription{re: re, bytes: steps * regexStepBytes}, err
}

// regexesWithout counts the regexes that members other than m subscribe to.
func (g *Group) regexesWithout(m *Member) int {
	n := len(g.regexes)
	if s := g.regexes[m.Regex]; s != nil && s.members == 1 && g.members[m.ID] == m {
		n--
	}
	return n
}

// index adds m to the group's maps, byte count and subscription counts.
func (g *Group) index(m *Member) {
	g.members[m.ID] = m
	if m.InstanceID != "" {
		g.static[m.InstanceID] = m.ID
	}
	if m.Classic() {
		g.classicMembers++
	}
	g.bytes += m.size()
	for _, name := range m.TopicNames {
		g.names[name]++
	}
	if m.Regex == "" {
		return
	}
	s := g.regexes[m.Regex]
	if s == nil {
		var err error
		s, err = compileRegex(m.Regex)
		if err != nil {
			panic("BUG: a regular expression that was not checked: " + err.Error())
		}
		s.resolve(nil, g.image)
		g.regexes[m.Regex] = s
		g.bytes += s.bytes
	}
	s.members++
}

// unindex undoes index.
func (g *Group) unindex(m *Member) {
	delete(g.members, m.ID)
	if m.InstanceID != "" {
		delete(g.static, m.InstanceID)
	}
	if m.Classic() {
		g.classicMembers--
	}
	g.bytes -= m.size()
	for _, name := range m.TopicNames {
		g.names[name]--
		if g.names[name] == 0 {
			delete(g.names, name)
		}
	}
	if s := g.regexes[m.Regex]; s != nil {
		s.members--
		if s.members == 0 {
			delete(g.regexes, m.Regex)
			g.bytes -= s.bytes
		}
	}
}

// resolve finds the matching topics in image. It reuses the results for topics that were
// already in before.
func (s *regexSubscription) resolve(before, image *TopicImage) {
	had := s.topics
	s.topics = nil
	if image == nil {
		return
	}
	for name, t := range image.ByName {
		matches := false
		if before != nil && before.ByName[name].ID == t.ID {
			_, matches = slices.BinarySearchFunc(had, t.ID, compareIDs)
		} else {
			matches = s.re.MatchString(name)
		}
		if matches {
			s.topics = append(s.topics, t.ID)
		}
	}
	slices.SortFunc(s.topics, compareIDs)
}

// refreshTopics recomputes the subscribed topics if the image is new or a member has
// subscribed. It reports whether the topics or their partition counts changed.
func (g *Group) refreshTopics(image *TopicImage, subscribed bool) bool {
	if image == g.image && !subscribed {
		return false
	}
	if image != g.image {
		for _, s := range g.regexes {
			s.resolve(g.image, image)
		}
		g.image = image
	}
	topics := g.subscribed()
	if maps.Equal(topics, g.topics) {
		return false
	}
	g.topics = topics
	return true
}

// refreshHidden recomputes m.hidden and reports whether it changed.
func (g *Group) refreshHidden(m *Member, hides func(topic string) bool) bool {
	before := m.hidden
	m.hidden = nil
	if s := g.regexes[m.Regex]; s != nil && hides != nil {
		for _, id := range s.topics {
			if hides(g.image.Names[id]) {
				m.hidden = append(m.hidden, id)
			}
		}
	}
	return !slices.Equal(before, m.hidden)
}

// subscribed returns the partition count of every topic that a member subscribes to.
func (g *Group) subscribed() map[uuid.UUID]int32 {
	topics := map[uuid.UUID]int32{}
	for name := range g.names {
		if t, ok := g.image.ByName[name]; ok {
			topics[t.ID] = t.Partitions
		}
	}
	for _, s := range g.regexes {
		for _, id := range s.topics {
			topics[id] = g.image.ByName[g.image.Names[id]].Partitions
		}
	}
	return topics
}

// topicsOf returns the sorted ids of the topics that m subscribes to.
func (g *Group) topicsOf(m *Member) []uuid.UUID {
	var ids []uuid.UUID
	for _, name := range m.TopicNames {
		if t, ok := g.image.ByName[name]; ok {
			ids = append(ids, t.ID)
		}
	}
	if s := g.regexes[m.Regex]; s != nil {
		for _, id := range s.topics {
			if _, hidden := slices.BinarySearchFunc(m.hidden, id, compareIDs); !hidden {
				ids = append(ids, id)
			}
		}
	}
	slices.SortFunc(ids, compareIDs)
	return slices.Compact(ids)
}
