//go:build release

package main

import "testing"

// A source must hang for 15 seconds before it counts as stalled.
func TestMirrorStalls(t *testing.T) {
	t.Parallel()
	runMirrorSessions(t, map[string]func(mirrorSession){"hanging source": mirrorSession.hangingSource})
}

func (s mirrorSession) hangingSource() {
	var responses gate
	s = s.behind(responses.pass)
	s.create("hang", "a")
	log, _ := s.target.start(s.line("run", "hang"))
	s.target.eventually("mirror status -o table", `\nhang +mirrored +1 +0 `)
	open := responses.close()
	defer open()
	s.target.until("offsets in partition 0 of hang could not be read for", log.String)
	s.target.eventually("mirror status -o table", `\nhang +stalled +1 +unknown [^\n]*could not be read`)
	open()
	s.target.until("known again", log.String)
	s.target.eventually("mirror status -o table", `\nhang +mirrored +1 +0 `)
}
