package httpapi

import (
	"slices"
	"strings"
)

// nameHint is the advice for fields or parameters that users expect but that do not exist.
type nameHint struct {
	names  []string // in lower case, without separators
	advice string
}

// nameHints holds the advice for one kind of object or query. Other names get notKnown, because
// advice about another field would mislead.
type nameHints []nameHint

// hintedNameMax is the length above which a name is not compared with the hints.
const hintedNameMax = 64

var timerHints = nameHints{
	{[]string{"transactionid", "txn", "txnid", "id", "messageid"}, "set the message's id with txn or transactionId"},
	{[]string{"transactionidbase64", "txnbase64"}, "a timer takes its id only as text, in txn"},
	{[]string{"timerkey", "timerid", "name"}, "name the timer with timerKey"},
	{[]string{"queuename", "topic"}, "name the queue with queue"},
	{[]string{"database64", "payloadbase64", "value", "body", "message"}, "send JSON in data, or base64 in payload"},
	{[]string{"traceid"}, "a timer has no trace id, so send it in headers"},
	{dueTimeNames, "set the due time with delayMs or deliverAt"},
	{[]string{"repeat", "schedule", "crontab", "interval", "intervalms", "everyms", "period"}, `repeat a timer with cron, or with every and a value such as "30s"`},
	{[]string{"timezone", "tz", "zone"}, "name the zone of cron with timeZone"},
}

var pushItemHints = nameHints{
	{[]string{"transactionid", "txn", "txnid", "id", "messageid"}, "set the message's id with transactionId"},
	{[]string{"queuename", "topic"}, "name the queue with queue"},
	{[]string{"value", "body", "message"}, "send JSON in payload, or base64 in dataBase64"},
	{dueTimeNames, "to store a message later, schedule it with POST /api/v1/timers"},
}

var dueTimeNames = []string{
	"delay", "delayms", "delayseconds", "deliverat", "due", "dueat", "runat", "fireat", "scheduledat", "at", "in", "when", "time",
}

var popHints = nameHints{
	{[]string{"consumergroup", "group", "groupid"}, "name the group with consumerGroup"},
	{[]string{"leaseseconds", "leasetime", "lease"}, "set the lease with leaseSeconds"},
	{[]string{"batchsize", "limit", "max", "count"}, "limit the messages with batch"},
	{[]string{"partition"}, "to pop from one partition, use /api/v1/pop/queue/{queue}/partition/{partition}"},
	{[]string{"unordered"}, "use ordered=false"},
}

var depthHints = nameHints{{[]string{"consumergroup"}, "name the group with group"}}

var withoutSeparators = strings.NewReplacer("_", "", "-", "")

// refuse returns the error for a name that is not recognized.
func (hints nameHints) refuse(code, name string) error {
	if len(name) <= hintedNameMax {
		name = strings.ToLower(withoutSeparators.Replace(name))
		for _, hint := range hints {
			if slices.Contains(hint.names, name) {
				return refuse(code, "is not recognized; %s", hint.advice)
			}
		}
	}
	return refuse(code, notKnown)
}

// unknownField is unknownName with advice.
func (hints nameHints) unknownField(r *reader, name []byte) error {
	if _, err := r.raw(); err != nil {
		return err
	}
	return hints.refuse("unknown_field", string(name))
}
