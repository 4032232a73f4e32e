//go:build clients

package migrate

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"queenmq/compat/kafkanode"
)

const javaProperties = `bootstrap.servers=%s
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="mirror" \
    password="%s";
ssl.truststore.location=%s
ssl.truststore.password=changeit
`

// The mirror's login may only read, which also shows that the mirror writes nothing to the source.
func TestASecuredSourceIsCopiedWithItsACLsAndQuotas(t *testing.T) {
	t.Parallel()
	const topic = "secured"
	dir, password := t.TempDir(), rand.Text()
	node := startSecuredNode(t, dir)
	m := newMigration(t, node.Addr, startBroker(t), topic)
	m.kafka.create(topic, 1)
	m.kafka.write(topic, numbered("k", 10)...)
	check(t, m.kafka.admin.CommitAllOffsets(t.Context(), topic, kadm.Offsets{topic: {0: {Topic: topic, At: 4, LeaderEpoch: -1}}}))
	grantAccess(m.kafka, password)

	properties := filepath.Join(dir, "client.properties")
	check(t, os.WriteFile(properties, fmt.Appendf(nil, javaProperties, node.SASLAddr, password, filepath.Join(dir, "truststore.jks")), 0o600))
	slow.NoError(t, "the login", func() error { // Kafka's own tool accepts the file once the node knows the user
		cmd, err := kafkanode.Tool(t.Context(), "kafka-get-offsets", "--bootstrap-server", node.SASLAddr, "--command-config", properties, "--topic", topic)
		check(t, err)
		return cmd.Run()
	})
	m.from = []string{"--from-config", properties}
	m.run(0, "run", "--once", "--acls")
	m.run(0, "verify")
	m.run(0, "promote", "--quiet-period=0s")

	m.wantSame(topic)
	wantLines(t, "the list of commits", m.queen.commits(topic), m.kafka.commits(topic))
	wantLines(t, "the list of ACLs and quotas", m.queen.access(), m.kafka.access())
	if got := m.queen.access(); len(got) != 10 {
		t.Errorf("Queen has %q, want 9 ACLs and a quota", got)
	}
}

// startSecuredNode runs a node whose SASL listener has TLS, and writes truststore.jks to dir.
func startSecuredNode(t *testing.T, dir string) *kafkanode.Node {
	t.Helper()
	for _, args := range [][]string{
		{"-genkeypair", "-keystore", "node.p12", "-keyalg", "EC", "-dname", "CN=node", "-ext", "san=ip:127.0.0.1"},
		{"-exportcert", "-keystore", "node.p12", "-file", "node.crt"},
		{"-importcert", "-keystore", "truststore.jks", "-storetype", "JKS", "-file", "node.crt", "-noprompt"},
	} {
		cmd := exec.CommandContext(t.Context(), "keytool", append(args, "-storepass", "changeit")...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
	cfg := nodeConfig()
	cfg.Authorizer = true
	maps.Copy(cfg.Properties, map[string]string{
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_SSL",
		"ssl.keystore.location":          filepath.Join(dir, "node.p12"),
		"ssl.keystore.password":          "changeit",
	})
	return startNode(t, cfg)
}

// grantAccess creates the mirror's user, and the ACLs and quota of an application.
func grantAccess(c *cluster, password string) {
	c.t.Helper()
	literal := func() *kadm.ACLBuilder { return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral) }
	for _, acls := range []*kadm.ACLBuilder{
		literal().Allow("User:mirror").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		literal().Allow("User:mirror").Groups("*").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
		kadm.NewACLs().ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:app").Topics("orders-").TransactionalIDs("orders-").Operations(kadm.OpWrite),
		literal().Deny("User:app").DenyHosts("192.0.2.1").Topics("orders-eu").Operations(kadm.OpAll),
	} {
		created, err := c.admin.CreateACLs(c.t.Context(), acls)
		for _, acl := range created {
			err = cmp.Or(err, acl.Err)
		}
		check(c.t, err)
	}
	quotas, err := c.admin.AlterClientQuotas(c.t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("app")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e7}},
	}})
	check(c.t, err)
	check(c.t, quotas[0].Err)
	users, err := c.admin.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{{User: "mirror", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	check(c.t, cmp.Or(err, users.Error()))
}

// access describes all ACLs and quotas.
func (c *cluster) access() (lines []string) {
	c.t.Helper()
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations(kadm.OpAny)
	results, err := c.admin.DescribeACLs(c.t.Context(), all)
	check(c.t, err)
	for _, result := range results {
		check(c.t, result.Err)
		for _, acl := range result.Described {
			lines = append(lines, fmt.Sprintf("%+v", acl))
		}
	}
	quotas, err := c.admin.DescribeClientQuotas(c.t.Context(), false, nil)
	check(c.t, err)
	for _, quota := range quotas {
		lines = append(lines, fmt.Sprint(quota.Entity, quota.Values))
	}
	return slices.Sorted(slices.Values(lines))
}
