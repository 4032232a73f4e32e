package record

import (
	"encoding/binary"

	"queenmq/queen/queentype"
)

// Marker returns the control batch that commits or aborts a producer's transaction, with
// the timestamp ms.
func Marker(producer queentype.ProducerID, commit bool, ms int64) []byte {
	// The key is version i16 | type i16, and the value is version i16 | coordinator epoch i32.
	m := queentype.Message{Key: make([]byte, 4), Value: make([]byte, 6)}
	if commit {
		m.Key[3] = 1
	}
	b, _ := AppendNativeBatch(nil, []*queentype.Message{&m}, ms, 0)
	binary.BigEndian.PutUint16(b[BatchAtAttributes:], attrTransactional|attrControl)
	SetProducer(b, producer, -1)
	return b
}

// SetProducer sets a batch's producer and base sequence in place.
func SetProducer(b []byte, producer queentype.ProducerID, sequence int32) {
	binary.BigEndian.PutUint64(b[BatchAtProducerID:], uint64(producer.ID))
	binary.BigEndian.PutUint16(b[BatchAtProducerEpoch:], uint16(producer.Epoch))
	binary.BigEndian.PutUint32(b[BatchAtBaseSequence:], uint32(sequence))
	setCRC(b)
}
