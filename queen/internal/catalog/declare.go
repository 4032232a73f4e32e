package catalog

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A declaration applies each setting whose value differs from the one that was last declared, or it fails. The queue's row has
// those values. So an unchanged declaration leaves an operator's change alone, and programs can declare different settings of one queue.
// A preset applies only when the declaration creates or converts the queue.

// The keys of store.QueueRow.Declared that are no settings.
const (
	declaredPreset = "preset"
	// declaredUnknown marks a queue of a release that did not record declarations.
	declaredUnknown = "*"
	// acceptedPrefix precedes the keys of users who may not change the queue. Their values must not decide what others apply.
	acceptedPrefix = "accepted:"
)

// declaredSettings returns the options and topic configs that a declaration names, as text by key.
func declaredSettings(p *queentype.OptionsPatch) map[string]string {
	settings := map[string]string{}
	for name, value := range p.Configs {
		if value != nil {
			settings[name] = *value
		}
	}
	options := p.Apply(queentype.DefaultOptions(), queentype.DefaultOptions())
	for _, o := range queentype.Options {
		delete(settings, o.Config)
		if o.In(p) && !p.PresetSets(o.Field) {
			settings[o.Key()] = o.ConfigValue(&options)
		}
	}
	return settings
}

// declaredAfter returns what the queue remembers of its declarations once it has accepted this one.
func (t *target) declaredAfter(request *queentype.OptionsPatch) map[string]string {
	settings, after, prefix := declaredSettings(request), map[string]string{}, ""
	if request.Preset != "" && !request.AsTopic {
		settings[declaredPreset] = request.Preset
	}
	maps.Copy(after, t.Queue.Declared)
	if t.isNew() || t.converts {
		delete(after, declaredUnknown)
	} else if request.New {
		prefix = acceptedPrefix
	}
	for key, value := range settings {
		if !slices.Contains(t.lastDeclared(request, key), value) {
			after[prefix+key] = value
		}
	}
	return after
}

// lastDeclared returns the values of a setting that the request's user can declare without changing anything.
func (t *target) lastDeclared(request *queentype.OptionsPatch, key string) (values []string) {
	if value, known := t.Queue.Declared[key]; known {
		values = append(values, value)
	}
	if value, known := t.Queue.Declared[acceptedPrefix+key]; known && request.New {
		values = append(values, value)
	}
	return values
}

// checkDeclaration decides whether a declaration converts the existing queue. It returns an ErrQueueConflict if the queue is
// something else.
func (adm *Admin) checkDeclaration(ctx context.Context, t *target, p *queentype.OptionsPatch) error {
	if p.AsTopic {
		return nil
	}
	q := describeRow(t.Queue)
	declared := p.Apply(q.Options, q.Options)
	expires := ExpiresByDefault(&q) && p.RetentionMs == nil
	orderWasDeclared := t.lastDeclared(p, declaredPreset) != nil || t.lastDeclared(p, "order") != nil
	switch stated := t.Queue.Intent == store.IntentStated; {
	case stated && expires:
		return declarationConflict(&q, p, "was set up as a Kafka topic, which deletes old messages even if they are unfinished")
	case stated && q.Options.Order != declared.Order && !orderWasDeclared:
		return declarationConflict(&q, p, fmt.Sprintf("was set up with order=%s, but is declared with order=%s", q.Options.Order, declared.Order))
	case t.Queue.Intent != store.IntentUnstated, !expires && !namesAnything(p):
		return nil
	}
	readByKafka, err := adm.db.HasKafkaReaders(ctx, q.ID)
	switch {
	case err != nil:
		return dbcall.Wrap("list the queue's readers", err)
	case q.Fixed && readByKafka:
		return declarationConflict(&q, p, "is a topic that a Kafka group reads")
	case q.Fixed && declared.DeleteIdlePartitionsSeconds > 0: // it would stop hashing keys, and so move them
		return fmt.Errorf("%w: %q is a Kafka topic that is in use, so it keeps its partitions. Declare it without deleteIdlePartitionsSeconds, or declare another name",
			queentype.ErrQueueConflict, q.Name)
	case q.Options.CleanupCompact:
		return declarationConflict(&q, p, "is a compacted topic")
	case p.New:
		return declarationConflict(&q, p, "exists with the default options, which only an operator may change")
	}
	t.converts = true
	return nil
}

func declarationConflict(q *queentype.Queue, p *queentype.OptionsPatch, reason string) error {
	return fmt.Errorf("%w: %q %s. Declare another name, or convert it and keep its messages: %s", queentype.ErrQueueConflict, q.Name, reason, ConvertCommand(q, p))
}

// redeclare reduces the patch of a declaration to the settings that it changes in a configured queue, and returns their keys.
func (t *target) redeclare(request, p *queentype.OptionsPatch, q *queentype.Queue) (changed []string, _ error) {
	whole, wanted := *p, p.Apply(q.Options, q.Options)
	applied := map[string]bool{}
	for key, value := range declaredSettings(request) {
		o := queentype.OptionByKey(key)
		differs := o == nil && q.Options.Configs[key] != value || o != nil && !o.Equal(&q.Options, &wanted)
		switch last := t.lastDeclared(request, key); {
		case slices.Contains(last, value), differs && last == nil && t.mayBeOperatorsChange(o, key, q, request.Preset):
		case differs:
			applied[key], changed = true, append(changed, key)
		default: // it then counts as chosen, and no longer follows a default
			applied[key] = !request.New
		}
	}
	slices.Sort(changed)

	p.Preset, p.FromPreset, p.Configs = "", nil, maps.Clone(p.Configs)
	for name := range p.Configs {
		isOption := slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return o.Config == name })
		if !isOption && !applied[name] {
			delete(p.Configs, name)
		}
	}
	for _, o := range queentype.Options {
		if !applied[o.Key()] {
			o.Unset(p)
		}
	}
	// As in a new queue, the limits of the preset must not cancel a declared value.
	if o := &q.Options; slices.Contains(changed, "retryLimit") && whole.PresetSets("MaxDeliveries") && o.MaxDeliveries > 0 && o.MaxDeliveries <= *p.RetryLimit {
		p.MaxDeliveries = whole.MaxDeliveries
	}
	if o := &q.Options; slices.Contains(changed, "retryDelay") && whole.PresetSets("RetryDelayMaxMs") && o.RetryDelayMaxMs > 0 && o.RetryDelayMaxMs < *p.RetryDelayMs {
		p.RetryDelayMaxMs = whole.RetryDelayMaxMs
	}
	if request.New && changed != nil {
		return nil, fmt.Errorf("%w: %q is declared with a new value for %s, but this user may not change the queue. Have an operator run: %s",
			queentype.ErrQueueConflict, q.Name, strings.Join(changed, ", "), changeCommand(q, p))
	}
	return changed, nil
}

// mayBeOperatorsChange reports whether the first recorded value of a setting must leave an older queue as it is. That
// declaration may well be unchanged. So it replaces only a default, plain or of its preset, and never changes retention.
// o is nil for a topic config that is no option.
func (t *target) mayBeOperatorsChange(o *queentype.Option, key string, q *queentype.Queue, preset string) bool {
	switch {
	case t.Queue.Declared[declaredUnknown] == "":
		return false
	case o == nil:
		return q.Options.Configs[key] != ""
	}
	plain := queentype.Queue{Options: queentype.DefaultOptions()}
	byPreset, _ := withPreset(&plain, queentype.OptionsPatch{}, preset)
	isDefault := o.Equal(&q.Options, &plain.Options) || o.Equal(&q.Options, &byPreset) || q.Fixed && o.Inherited(&q.Options)
	return !isDefault || o.Deletes && o.Field != "WorkerGroups" // the groups that have read the queue count anyway
}

// namesAnything reports whether a patch sets an option or a topic config.
func namesAnything(p *queentype.OptionsPatch) bool {
	return len(p.Configs) > 0 || slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return o.In(p) })
}
