package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/kafkaprops"
	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/cmd/queen/internal/mirror"
	"queenmq/queen/client"
)

type mirrorCommands struct {
	Check   mirrorCheckCommand   `cmd:"" help:"Show what would be copied, its size and any conflicts. Changes nothing."`
	Run     mirrorRunCommand     `cmd:"" help:"Copy topics and groups, and follow the source. The topics are read-only here until they are promoted."`
	Status  mirrorStatusCommand  `cmd:"" help:"Show the lag of each topic and group, and when the mirror last reported."`
	Verify  mirrorVerifyCommand  `cmd:"" help:"Compare both sides record by record. Exits 1 if they differ."`
	Promote mirrorPromoteCommand `cmd:"" help:"Copy what is left, then make the topics writable."`
}

// mirrorSourceFlags selects a source and its topics.
type mirrorSourceFlags struct {
	clientFlags
	From          []string `address:"kafka,plaintext" placeholder:"HOST:PORT" help:"Bootstrap addresses of the Kafka cluster to copy (default: bootstrap.servers of --from-config)."`
	FromConfig    string   `placeholder:"FILE" help:"Client properties for the source, as for Java or librdkafka: TLS, SCRAM, PLAIN or OAUTHBEARER."`
	Topics        []string `placeholder:"PATTERN" help:"Topic names, with * and ? as wildcards (default: all but Kafka's internal topics)."`
	ExcludeTopics []string `placeholder:"PATTERN" help:"Topics to leave out."`
}

// mirrorCopyFlags adds the flags of the commands that copy, or check a copy in advance.
type mirrorCopyFlags struct {
	mirrorSourceFlags
	Groups        []string `placeholder:"PATTERN" help:"Group names, with * and ? as wildcards (default: all)."`
	ExcludeGroups []string `placeholder:"PATTERN" help:"Groups to leave out."`
	AcceptMissing []string `placeholder:"PATTERN" help:"Topics that continue although the source deleted records or tombstones before they were copied."`
}

// Validate requires a source.
func (c *mirrorSourceFlags) Validate() error {
	if len(c.From) == 0 && c.FromConfig == "" {
		return errors.New("name the Kafka cluster to copy with --from HOST:PORT or --from-config FILE")
	}
	return c.clientFlags.Validate()
}

// RejectUnused refuses an empty list, as from an unset shell variable, which would select everything.
func (c *mirrorSourceFlags) RejectUnused(set command.SetFlags) error {
	return rejectEmptyList(set, "topics", c.Topics)
}

// RejectUnused also refuses an empty list of groups.
func (c *mirrorCopyFlags) RejectUnused(set command.SetFlags) error {
	return cmp.Or(rejectEmptyList(set, "groups", c.Groups), c.mirrorSourceFlags.RejectUnused(set))
}

func rejectEmptyList(set command.SetFlags, flag string, list []string) error {
	return set.Reject(command.Unused{Flag: flag, When: len(list) == 0, Reason: "when it is empty; give it a value, or omit it to select all " + flag})
}

func (c *mirrorSourceFlags) config() mirror.Config {
	return mirror.Config{Topics: mirror.Filter{Include: mirror.NewPatterns(c.Topics...), Exclude: mirror.NewPatterns(c.ExcludeTopics...)}}
}

func (c *mirrorCopyFlags) config() mirror.Config {
	cfg := c.mirrorSourceFlags.config()
	cfg.Groups = mirror.Filter{Include: mirror.NewPatterns(c.Groups...), Exclude: mirror.NewPatterns(c.ExcludeGroups...)}
	cfg.AcceptMissing = mirror.NewPatterns(c.AcceptMissing...)
	return cfg
}

// kafkaConfig combines a flag of addresses with the flag of a properties file, which may be empty.
func kafkaConfig(flag string, addresses []string, path string) (cfg kafkaread.Config, err error) {
	if path != "" {
		cfg, err = kafkaprops.Load(flag+"-config", path)
		if err != nil {
			return cfg, command.Exit(command.ExitUsage, err)
		}
	}
	if len(addresses) > 0 {
		cfg.Seeds = addresses
	}
	cfg.ClientID = cmp.Or(cfg.ClientID, "queen-mirror")
	return cfg, nil
}

// with connects to both sides and calls use. It adds advice and an exit code to the error.
func (c *mirrorSourceFlags) with(env *command.Env, cfg mirror.Config, fallbacks []string, use func(*mirror.Mirror, client.Config, *mirrorProgress) error) error {
	source, err := kafkaConfig("--from", c.From, c.FromConfig)
	if err != nil {
		return err
	}
	if len(source.Seeds) == 0 {
		return command.Exit(command.ExitUsage, fmt.Errorf("%s has no bootstrap.servers; add that, or --from HOST:PORT", c.FromConfig))
	}
	login, err := c.clientConfig(env)
	if err != nil {
		return err
	}
	for _, address := range append([]string{c.URL}, fallbacks...) {
		each := login
		each.URL = address
		broker, err := client.New(each)
		if err != nil {
			return err
		}
		defer broker.Close()
		cfg.Queen = append(cfg.Queen, broker)
	}
	cfg.Source, err = kafkaread.Open(env.Ctx, source)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	defer cfg.Source.Close()
	progress := newMirrorProgress(env)
	defer progress.clear()
	cfg.Notice, cfg.Progress = progress.notice, progress.totals
	m, err := mirror.New(env.Ctx, cfg)
	if err == nil {
		err = use(m, login, progress)
	}
	if err != nil && env.Ctx.Err() != nil {
		return errors.New("interrupted; run the command again to continue")
	}
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return fmt.Errorf("target: %w", afterChanges(explainRefusal(refusal, nil)))
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return c.unreachable(env.Ctx, failure.Err)
	}
	if errors.Is(err, client.ErrBadResponse) {
		return fmt.Errorf("%w; check that --url points to a broker's HTTP API", err)
	}
	return err
}

type mirrorCheckCommand struct{ mirrorCopyFlags }

// Run reads both sides and prints what a run would do.
func (c *mirrorCheckCommand) Run(env *command.Env) error {
	return c.with(env, c.config(), nil, func(m *mirror.Mirror, _ client.Config, _ *mirrorProgress) error {
		result, err := m.Check(env.Ctx)
		if err != nil {
			return err
		}
		return cmp.Or(c.showValue(env, result, checkText(env, result)), result.Err())
	})
}

type mirrorRunCommand struct {
	mirrorCopyFlags
	Once        bool     `help:"Stop after copying what the source has now. Exits 1 if a topic or group could not be copied."`
	ACLs        bool     `name:"acls" help:"Also copy all ACLs and quotas, once at the start."`
	FallbackURL []string `name:"fallback-url" address:"url" sep:"none" placeholder:"URL" help:"Another broker of this cluster, to use when a request fails. Repeatable."`
}

// Validate checks the addresses.
func (c *mirrorRunCommand) Validate() error {
	return cmp.Or(validateFallbacks(c.FallbackURL), c.mirrorSourceFlags.Validate())
}

// Run copies until a signal arrives, or with --once until it has caught up.
func (c *mirrorRunCommand) Run(env *command.Env) error {
	env.BecomeService()
	cfg := c.config()
	cfg.ACLs = c.ACLs
	return c.with(env, cfg, c.FallbackURL, func(m *mirror.Mirror, _ client.Config, progress *mirrorProgress) error {
		if !c.Once {
			return m.Follow(env.Ctx)
		}
		result, err := m.Once(env.Ctx)
		progress.clear()
		if err != nil {
			return err
		}
		return c.showResult(env, result)
	})
}

type mirrorPromoteCommand struct {
	mirrorCopyFlags
	QuietPeriod   time.Duration `default:"5s" help:"How long a topic must not grow on the source (default: ${default})."`
	Force         bool          `help:"Promote even if the source still grows or has an open transaction, a group could not be copied, or retention will delete unread records."`
	WithoutSource bool          `help:"Promote the copies as they are, because the source is gone. What was not copied is lost."`
}

// Validate requires either a source or --without-source.
func (c *mirrorPromoteCommand) Validate() error {
	switch {
	case c.QuietPeriod < 0:
		return errors.New("--quiet-period must not be negative")
	case c.WithoutSource:
		return c.clientFlags.Validate()
	}
	return c.mirrorSourceFlags.Validate()
}

// RejectUnused refuses the flags that --force and --without-source disable.
func (c *mirrorPromoteCommand) RejectUnused(set command.SetFlags) error {
	unused := []command.Unused{{Flag: "quiet-period", When: c.Force, Reason: "with --force; remove one"}}
	for _, flag := range []string{"from", "from-config", "groups", "exclude-groups", "accept-missing", "quiet-period"} {
		unused = append(unused, command.Unused{Flag: flag, When: c.WithoutSource, Reason: "with --without-source; remove one"})
	}
	return cmp.Or(set.Reject(unused...), c.mirrorCopyFlags.RejectUnused(set))
}

// Run promotes the topics that are ready.
func (c *mirrorPromoteCommand) Run(env *command.Env) error {
	env.BecomeService()
	if c.WithoutSource {
		var result mirror.Result
		_, err := c.call(env, func(broker *client.Client) (err error) {
			result, err = mirror.PromoteAsIs(env.Ctx, broker, c.config().Topics, c.Force)
			return err
		})
		if err != nil {
			return err
		}
		return c.showResult(env, result)
	}
	return c.with(env, c.config(), nil, func(m *mirror.Mirror, _ client.Config, progress *mirrorProgress) error {
		result, err := m.Promote(env.Ctx, c.QuietPeriod, c.Force)
		progress.clear()
		if err != nil {
			return err
		}
		return c.showResult(env, result)
	})
}

type mirrorStatusCommand struct{ clientFlags }

// Run shows what the mirrors have reported.
func (c *mirrorStatusCommand) Run(env *command.Env) error {
	var text string
	response, err := c.call(env, func(broker *client.Client) error {
		status, err := broker.MirrorStatus(env.Ctx)
		text = statusText(env, status)
		return err
	})
	if err != nil {
		return err
	}
	return c.showText(env, response, text)
}
