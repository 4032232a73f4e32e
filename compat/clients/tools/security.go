package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"steps"
)

// securitySteps manages ACLs, users and quotas over SASL_SSL. See ../secure.go.
func (p *program) securitySteps() []steps.Step {
	ca := os.Getenv("LOGIN_CA")
	properties := filepath.Join(filepath.Dir(ca), "admin.properties")
	step := func(name, tool, args, want string) steps.Step {
		return steps.Step{Name: name, Run: func(ctx context.Context) error {
			if err := os.WriteFile(properties, fmt.Appendf(nil, adminProperties, ca, os.Getenv("LOGIN_ADMIN_PASSWORD")), 0o600); err != nil {
				return err
			}
			return p.says(ctx, want, tool, append(strings.Fields(args), "--command-config", properties)...)
		}}
	}
	const acl, user = " --allow-principal User:alice --topic orders", " --entity-type users --entity-name alice"
	return []steps.Step{
		step("configs-scram", "configs", "--alter --add-config SCRAM-SHA-512=[iterations=8192,password=alice-secret]"+user, "Completed"),
		step("configs-quota", "configs", "--alter --add-config producer_byte_rate=1024"+user, "Completed"),
		step("configs-describe", "configs", "--describe"+user, `(?s)producer_byte_rate=1024.*SCRAM-SHA-512=iterations=8192`),
		step("acls-add", "acls", "--add --operation Read --operation Write"+acl, "Adding ACLs"),
		step("acls-remove", "acls", "--remove --force --operation Read"+acl, ""), // it prints nothing; the next step checks it
		step("acls-list", "acls", "--list --topic orders", `:\s+\(principal=User:alice, host=\*, operation=WRITE, permissionType=ALLOW\)\s*$`),
	}
}

const adminProperties = `security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=%s
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password=%q;
`
