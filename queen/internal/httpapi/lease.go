package httpapi

import (
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// extendLease serves POST /api/v1/lease/{lease}/extend {"leaseSeconds"?}. In each partition where
// the lease is still live, it now expires after leaseSeconds, or by default after its original
// duration. As with an ack, an ended lease is not an HTTP error: the response is 200 with success
// false. "seconds" is accepted as Queen MQ's name for "leaseSeconds".
func (s *Server) extendLease(x *exchange) (response, error) {
	var by time.Duration
	if len(x.body) > 0 {
		r, err := x.jsonBody()
		if err != nil {
			return response{}, err
		}
		seen := false
		err = r.object(func(name []byte) error {
			if string(name) != "leaseSeconds" && string(name) != "seconds" {
				return unknownName(r)
			}
			if seen {
				return repeated()
			}
			seen = true
			n, err := r.amount(inSeconds, 1, int64(s.cfg.LeaseMax.Seconds()))
			by = time.Duration(n) * time.Second
			return err
		})
		if err == nil {
			err = r.end()
		}
		if err != nil {
			return response{}, err
		}
	}
	var got queentype.Extended
	var canceled []queentype.CanceledJob
	if lease, err := uuid.Parse(x.names.lease); err == nil {
		ctx, cancel := x.context()
		defer cancel()
		got, err = x.guard().Extend(ctx, lease, by)
		if err != nil {
			return response{}, err
		}
		// This comes second, so that it has every job whose cancellation has ended the lease in a partition.
		canceled, err = s.engine.CanceledJobs(ctx, lease)
		if err != nil {
			return response{}, err
		}
	}
	b := []byte(`{"leaseId":`)
	b = appendString(b, x.names.lease)
	b = append(b, `,"success":`...)
	b = appendBool(b, got.Partitions > 0)
	b = append(b, `,"renewed":`...)
	b = appendInt(b, int64(got.Partitions))
	for _, name := range [...]string{"newExpiresAt", "expiresAt", "lease_expires_at"} { // clients use all three names
		b = append(b, `,"`...)
		b = append(b, name...)
		b = append(b, `":`...)
		if got.Partitions > 0 {
			b = appendTime(b, got.Until)
		} else {
			b = append(b, "null"...)
		}
	}
	if got.Partitions == 0 {
		b = append(b, `,"error":`...)
		b = appendString(b, queentype.ErrLeaseLost.Error()+": the lease has ended or does not exist")
		b = append(b, `,"code":"lease_lost"`...)
	}
	return ok(append(appendEndedJobs(appendEndedJobs(b, "canceled", canceled, false), "completed", canceled, true), '}')), nil
}

// appendEndedJobs appends a field with the jobs that were completed, or with the others.
func appendEndedJobs(b []byte, field string, jobs []queentype.CanceledJob, completed bool) []byte {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j queentype.CanceledJob) bool { return j.Completed != completed })
	if len(jobs) == 0 {
		return b
	}
	b = append(b, `,"`+field+`":[`...)
	for i, j := range jobs {
		b = appendBytes(append(appendComma(b, i), '{'), "transactionId", "Base64", j.ID)
		b = appendPartitionID(append(b, `,"partitionId":`...), j.PartitionID)
		b = append(appendInt(append(b, `,"offset":`...), j.Offset), '}')
	}
	return append(b, ']')
}
