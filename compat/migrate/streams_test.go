//go:build clients

package migrate

import (
	"errors"
	"testing"
)

func TestAnExactlyOnceStreamsApplicationContinues(t *testing.T) {
	t.Parallel()
	for name, keepsState := range map[string]bool{"local-state": true, "changelog": false} {
		t.Run(name, func(t *testing.T) {
			id := "streams-" + name
			input, output, repartition, changelog := id+"-in", id+"-out", id+"-words-repartition", id+"-counts-changelog"
			m, counter, state := sharedMigration(t, id), compile(t, "streams", "StreamsCounter"), t.TempDir()
			m.kafka.create(input, wordPartitions)
			m.kafka.create(output, wordPartitions)
			mirror := m.follow()

			app := counter(m.kafka.addr, id, input, output, state)
			m.kafka.writeWords(input, 50)
			m.kafka.awaitCounts(app, output, 50)
			app.until(func() error {
				if m.kafka.extents(repartition)[0].Start == 0 {
					return errors.New("Streams has not purged its repartition topic")
				}
				return nil
			})
			m.kafka.writeWords(input, 1000) // the application stops somewhere in these
			app.finish()
			m.kafka.writeWords(input, 50)
			for _, topic := range []string{input, output, repartition, changelog} {
				m.kafka.settle(topic)
			}
			m.cutOver(mirror)
			m.wantSame(input, output, repartition, changelog)

			if !keepsState {
				state = t.TempDir()
			}
			app = counter(m.queen.addr, id, input, output, state)
			m.queen.writeWords(input, 50)
			m.queen.awaitCounts(app, output, 1150)
			app.until(func() error {
				if m.queen.lag(id, input, repartition) > 2*wordPartitions { // Streams need not commit past the last markers
					return errors.New("the application has input left")
				}
				return nil
			})
			app.finish()
			m.queen.settle(output)
			m.queen.awaitCounts(app, output, 1150)
			if restored := app.await(`restored (\d+)`); (restored == "0") != keepsState {
				t.Errorf("the application restored %s records from the changelog; it kept its state directory: %t", restored, keepsState)
			}
		})
	}
}
