package classicgroup

import (
	"encoding/binary"

	"queenmq/kafkawire/internal/frame"
)

// SubscribedTopics returns the topics that the members subscribe to. It reports false
// if the members are not consumers or their metadata cannot be parsed.
func (g *Group) SubscribedTopics() (topics map[string]bool, known bool) {
	if g.protocolType != ConsumerProtocolType {
		return nil, false
	}
	topics = make(map[string]bool)
	for _, m := range g.Members() {
		for _, p := range m.protocols {
			names, ok := parseSubscription(p.Metadata)
			if !ok {
				return nil, false
			}
			for _, name := range names {
				topics[name] = true
			}
		}
	}
	return topics, true
}

// ConsumerProtocolType is the protocol type of Kafka consumers, whose metadata format is
// known.
const ConsumerProtocolType = "consumer"

// Claims reports whether a consumer says that it still owns partitions (KIP-429), and the
// generation in which it got them (KIP-792). The generation is -1 if it names none.
func (r JoinRequest) Claims() (owns bool, generation int32) {
	if r.ProtocolType != ConsumerProtocolType {
		return false, -1
	}
	generation = -1
	for _, p := range r.Protocols {
		w := frame.Walker{Rest: p.Metadata}
		w.Skip(2)
		for n := w.ArrayLen(); n > 0 && w.Err == nil; n-- {
			w.SkipString()
		}
		w.SkipBytes() // user data; version 0 ends here
		topics := w.ArrayLen()
		if topics <= 0 || w.Err != nil {
			continue
		}
		owns = true
		for ; topics > 0 && w.Err == nil; topics-- {
			w.SkipString()
			w.Skip(4 * max(w.ArrayLen(), 0))
		}
		if w.Err == nil && len(w.Rest) >= 4 { // version 1 ends before the generation
			generation = max(generation, int32(binary.BigEndian.Uint32(w.Rest)))
		}
	}
	return owns, generation
}

// parseSubscription reads the topics from consumer metadata, which starts with an int16
// version and the topic array in all versions. It avoids kmsg, which would allocate for
// unchecked array lengths.
func parseSubscription(metadata []byte) (names []string, ok bool) {
	w := frame.Walker{Rest: metadata}
	w.Skip(2)
	for n := w.ArrayLen(); n > 0 && w.Err == nil; n-- {
		at := w.Rest
		w.SkipString()
		if w.Err == nil {
			name := at[2 : len(at)-len(w.Rest)]
			names = append(names, string(name))
		}
	}
	return names, w.Err == nil
}
