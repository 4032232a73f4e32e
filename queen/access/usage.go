package access

import "time"

// Meter counts a client's bytes against one quota. All listeners of a broker share the count. As
// in Kafka, a quota applies to each broker separately, and to superusers too.
//
// The zero Meter has no limit.
type Meter struct {
	service *Service
	key     usageKey
	rate    float64
}

// usageKey identifies the clients that share a limit.
type usageKey struct {
	entity QuotaEntity
	quota  string
}

// Meter returns the meter of a client for ProducerByteRate or ConsumerByteRate. A nil Service has
// no limits.
func (s *Service) Meter(id *Identity, clientID, quota string) Meter {
	if s == nil || id == nil {
		return Meter{}
	}
	image := s.Image()
	rate, entity, ok := image.Quota(image.QuotaUser(id, clientID, quota), clientID, quota)
	if !ok {
		return Meter{}
	}
	return Meter{s, usageKey{entity, quota}, rate}
}

// Charge records a transfer, and returns how long the client must pause to be within its quota.
func (m Meter) Charge(bytes int) time.Duration {
	if m.service == nil {
		return 0
	}
	return m.service.usage.Charge(time.Now(), m.key, bytes, m.rate)
}

// Delay returns how long the client must pause for earlier transfers.
func (m Meter) Delay() time.Duration { return m.Charge(0) }

// Admit is for a listener that refuses requests instead of pausing its clients. It returns 0 if a
// request may proceed, or else the time until one may.
func (m Meter) Admit() time.Duration {
	if m.service == nil {
		return 0
	}
	return m.service.usage.Admit(time.Now(), m.key, m.rate)
}

// Allowance lowers the size of a read to one second of the quota. It is smaller while the quota is
// exceeded, so that many readers do not build up a long pause.
func (m Meter) Allowance(bytes int) int {
	if m.service == nil {
		return bytes
	}
	return int(min(float64(bytes), max(1, m.rate/(1+m.Delay().Seconds()))))
}
