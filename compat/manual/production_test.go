//go:build release

package manual

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
)

// The page sets up its own brokers and PostgreSQL role, so it cannot run as console examples.
func TestManualProductionSetUpSurvivesAKilledBrokerAndARestore(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(s.blocks("1. Create the role", 1)[0])
	s.expect(`psql -U queen -Atc "SELECT 'superuser: ' || rolsuper FROM pg_roles WHERE rolname = user"`, "superuser: false")
	s.expectFailure("psql -U queen -c 'TABLE public.orders'", "permission denied")

	s.configureAndStart()
	s.run(s.blocks("4. Create queues and a user", 1)[0])
	s.await("queen status | jq -c '[.. | .brokers? | arrays | .[].id]'", "[1,2]")
	s.checkLogin()

	clients := s.blocks("5. Connect the application", 3)
	kafka, push, sqlPush := clients[0], clients[1], clients[2]
	s.expect(kafka, "order-17 0 paid\n")
	s.expect(push, `"status":"queued"`)
	s.run(sqlPush)
	s.awaitMails("receipt-17 receipt-18")
	s.expectFailure(strings.ReplaceAll(sqlPush, "shop.mails", "payroll"), "may not write to queue")
	s.checkAlerts()

	backup := s.blocks("6. Back up", 3)
	fullDump, applicationDump, restore := backup[0], backup[1], backup[2]
	s.run(fullDump)
	s.expectFailure(strings.Replace(applicationDump, "--exclude-schema=queen", "", 1), "permission denied")
	s.run(applicationDump)
	s.expect("pg_restore --list application.dump", "TABLE DATA public orders")

	// The first broker is the preferred one, so the second forwarded the push to it.
	s.must(s.hosts[0].broker.Cmd.Process.Kill())
	s.hosts[0].broker.Wait()
	s.run("export QUEEN_URL=https://queen2.example.com:6632\n")
	s.expect(push, `"status":"duplicate"`)
	s.expect(kafka, "order-17 1 paid\n")
	s.run(strings.ReplaceAll(sqlPush, "18", "19"))
	s.awaitMails("receipt-17 receipt-18 receipt-19")
	s.run(`psql -U shop -c "UPDATE orders SET state = 'lost'"`)

	if !s.hosts[1].broker.Terminate(harness.CaseMax) {
		t.Fatal("the second broker did not stop")
	}
	s.run(restore)
	s.run(strings.ReplaceAll(sqlPush, "18", "20")) // waits in PostgreSQL for a broker
	for _, h := range s.hosts {
		s.startService(h)
	}
	s.expect("psql -U shop -Atc 'TABLE orders'", "17|new")
	s.awaitMails("receipt-17 receipt-18 receipt-20")
	s.expect(push, `"status":"duplicate"`)
	s.expect(kafka, "order-17 1 paid\n") // the log and the group are back at offset 1
}

type doctorCheck struct{ Check, Status string }

// configureAndStart follows steps 2 and 3 on both hosts.
func (s *site) configureAndStart() {
	s.t.Helper()
	config := s.blocks("2. Configure the brokers", 1)[0]
	doctor, start, _ := strings.Cut(s.blocks("3. Check and start", 1)[0], "\n")
	if start != "sudo systemctl enable --now queen\n" {
		s.t.Fatalf("the page starts a broker with %q, but the test runs the systemd unit's command", start)
	}
	for i, h := range s.hosts {
		own := strings.Replace(config, "advertised-addr: "+s.hosts[0].name, "advertised-addr: "+h.name, 1)
		s.write(h.etc, "queen.yaml", s.localize(own, h.local...))
		out, err := s.shell(s.localize(doctor, h.local...))
		s.must(err)
		var checks []doctorCheck
		s.must(json.Unmarshal([]byte(out), &checks))
		migrated := slices.Contains(checks, doctorCheck{"schema", "ok"})
		if migrated != (i > 0) || !slices.Contains(checks, doctorCheck{"standby", "warn"}) {
			s.t.Errorf("on %s, want a warning about the standby, and a migrated schema only after the first start:\n%s", h.name, out)
		}
		s.startService(h)
	}
}

// checkLogin checks that both listeners need a login, and that the application's user has only its own queues.
func (s *site) checkLogin() {
	s.t.Helper()
	for _, h := range s.hosts {
		s.expect("curl -s --cacert ca.crt https://"+h.name+":6632/status", `"unauthorized"`)
		s.expectFailure("kcat -L -m 1 -b "+h.name+":9092 -X security.protocol=SSL -X ssl.ca.location=ca.crt", "Failed to acquire metadata")
		poll.Until(s.t, h.name+" logs the missing login", func() bool { return strings.Contains(h.broker.Stderr.String(), "Metadata before login") })
	}
	s.expectFailure("queen topic create payroll --user shop --password-file shop.password", "not authorized")
}

// awaitMails waits until the job queue has exactly these ids.
func (s *site) awaitMails(ids string) {
	s.t.Helper()
	s.await(`queen queue browse shop.mails | jq -r '[.messages[].transactionId] | join(" ")'`, ids)
}

var alertName = regexp.MustCompile("`(Queen[A-Z]\\w+)`")

// checkAlerts follows step 7. The rules must exist and the targets respond. If Prometheus is
// installed, it must also load the rules and scrape both brokers.
func (s *site) checkAlerts() {
	s.t.Helper()
	const heading = "7. Load the alerts"
	config, rules := s.blocks(heading, 1)[0], readRepoFile(s.t, "cmd/queen/packaging/monitoring/alerts.yml")
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	s.must(yaml.Unmarshal([]byte(rules), &file))
	expressions := map[string]string{}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			expressions[rule.Alert] = rule.Expr
		}
	}
	for _, name := range alertName.FindAllStringSubmatch(s.section(heading), -1) {
		if expressions[name[1]] == "" {
			s.t.Errorf("the page names the alert %s, which alerts.yml lacks", name[1])
		}
	}
	var prometheus struct {
		Jobs []struct {
			Static []struct{ Targets []string } `yaml:"static_configs"`
		} `yaml:"scrape_configs"`
	}
	s.must(yaml.Unmarshal([]byte(config), &prometheus))
	for _, target := range prometheus.Jobs[0].Static[0].Targets {
		s.expect("curl --fail --silent http://"+target+"/metrics", "\nqueen_broker_state{")
	}

	s.write(s.dir, "alerts.yml", rules)
	s.write(s.dir, "prometheus.yml", s.localize(config))
	s.t.Run("Prometheus", func(t *testing.T) { s.checkPrometheus(t, len(expressions)) })
}

func (s *site) checkPrometheus(t *testing.T, rules int) {
	t.Helper()
	binary, err := exec.LookPath("prometheus")
	if err != nil {
		t.Skip("put prometheus on PATH to check that it loads the rules")
	}
	addr, log := "127.0.0.1:"+harness.ReservePort(t), &logs.Buffer{}
	cmd := exec.CommandContext(t.Context(), binary, "--config.file=prometheus.yml", "--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+addr)
	cmd.Dir, cmd.Stderr = s.dir, log
	server, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	poll.NoError(t, "Prometheus has the rules and has scraped both brokers", func() error {
		if !server.Running() {
			t.Fatalf("Prometheus exited:\n%s", log)
		}
		_, err := s.shell(fmt.Sprintf(`curl -sS http://%[1]s/api/v1/rules | jq -e '[.data.groups[].rules[].name] | unique | length == %[2]d'
			curl -sS http://%[1]s/api/v1/targets | jq -e '[.data.activeTargets[] | .labels.job + " " + .health] == ["queen up", "queen up"]'`, addr, rules))
		return err
	})
}
