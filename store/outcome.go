package store

// Outcome is the result that an ack reports for a message.
type Outcome int16

// The outcomes of an acknowledgment. The SQL function ack_verdict decides what follows from each.
const (
	Completed Outcome = iota
	Failed            // counts as a failure; dead-lettered beyond the queue's retry limit
	GivenBack         // redelivered without counting a failure
	Dead              // dead-lettered on request
	exhausted         // the last permitted delivery has ended; only SQL reports that
	Postponed         // like GivenBack, and the delivery does not count
	rejected          // by a share consumer
	renewed           // a share consumer keeps its lock
)

// outcomeNames has the names that SQL uses.
var outcomeNames = [...]string{
	Completed: "completed", Failed: "failed", GivenBack: "retry", Dead: "dlq", exhausted: "exhausted", Postponed: "postpone",
	rejected: "reject", renewed: "renew",
}

// shareOutcomes has the outcomes of Kafka's acknowledgement types: gap, accept, release, reject and renew.
var shareOutcomes = [...]Outcome{Completed, Completed, GivenBack, rejected, renewed}

// encodeOutcomes returns the name of each offset's outcome. One that is missing or unknown gives the message back, which loses nothing.
func encodeOutcomes(a *CursorAck) []string {
	names := make([]string, len(a.Offsets))
	for i := range names {
		names[i] = outcomeNames[GivenBack]
		if i < len(a.Outcomes) && a.Outcomes[i] >= Completed && a.Outcomes[i] <= Postponed {
			names[i] = outcomeNames[a.Outcomes[i]]
		}
	}
	return names
}

// shareAckJSON is a ShareAck as share_apply reads it.
type shareAckJSON struct {
	ShareAck
	Ranges []rangeAckJSON `json:"ranges"`
}

type rangeAckJSON struct {
	First   int64  `json:"first"`
	Last    int64  `json:"last"`
	Outcome string `json:"outcome"`
}

func encodeShareAcks(acks []ShareAck) (out []shareAckJSON) {
	for _, a := range acks {
		out = append(out, shareAckJSON{a, column(a.Ranges, func(r *[3]int64) rangeAckJSON {
			first, last, kind, outcome := r[0], r[1], r[2], GivenBack
			if kind >= 0 && kind < int64(len(shareOutcomes)) {
				outcome = shareOutcomes[kind]
			}
			return rangeAckJSON{first, last, outcomeNames[outcome]}
		})})
	}
	return out
}
