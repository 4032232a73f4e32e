package console

const keyWarningsShown = 3

// KeyWarnings returns the first warnings about writers that disagree on a key's partition. A queue id of 0 selects all queues.
func (r *request) KeyWarnings(queue int64) (list []advice) {
	for _, w := range r.console.engine.KeyWarnings(r.ctx, queue) {
		if len(list) < keyWarningsShown && r.seesTopic(w.Queue) && r.SeesSettings(w.Queue) {
			list = append(list, advice{Text: "The " + w.Problem + ". To fix that, " + w.Fix + "."})
		}
	}
	return list
}
