package jobexec

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

const variablePrefix = "QUEEN_JOB_"

// variableBytesMax keeps each variable, and all of them together, well below the limits of exec.
const variableBytesMax = 16 << 10

// jobVariables returns the environment that describes a job. A value that is not text is in base64,
// under its name followed by _BASE64. A value that is too long is left out and named in OMITTED.
func jobVariables(job *client.Job, cfg *Config) (env []string) {
	var omitted []string
	set := func(name, value string) {
		switch {
		case len(value) > variableBytesMax:
			omitted = append(omitted, variablePrefix+name)
		case strings.Contains(value, "\x00") || !utf8.ValidString(value):
			env = append(env, variablePrefix+name+"_BASE64="+base64.StdEncoding.EncodeToString([]byte(value)))
		default:
			env = append(env, variablePrefix+name+"="+value)
		}
	}
	set("ID", job.ID)
	set("QUEUE", job.Queue)
	set("PARTITION", job.Partition)
	set("GROUP", cmp.Or(cfg.Group, api.DefaultGroup))
	set("OFFSET", strconv.FormatInt(job.Offset, 10))
	set("PARTITION_ID", strconv.FormatInt(job.PartitionID, 10))
	if cfg.RequireComplete { // otherwise a program that rolls back its call of complete would be completed without its effect
		set("LEASE_ID", job.LeaseID)
	}
	set("ATTEMPT", strconv.Itoa(job.Attempt))
	set("LAST_ATTEMPT", strconv.FormatBool(job.LastAttempt))
	set("CREATED_AT", api.Time{Time: job.CreatedAt}.String())
	set("HEADERS", headersJSON(job.Headers))
	if job.Key != nil {
		set("KEY", string(job.Key))
	}
	if job.TraceID != "" {
		set("TRACE_ID", job.TraceID)
	}
	if omitted != nil {
		set("OMITTED", strings.Join(omitted, " "))
	}
	return env
}

// headersJSON encodes headers as the HTTP API does.
func headersJSON(headers []client.Header) string {
	list := make([]map[string]any, len(headers))
	for i, h := range headers {
		list[i] = map[string]any{}
		for name, value := range map[string][]byte{"key": []byte(h.Key), "value": h.Value} {
			switch {
			case value == nil:
				list[i][name] = nil
			case utf8.Valid(value):
				list[i][name] = string(value)
			default:
				list[i][name+"Base64"] = value
			}
		}
	}
	text, _ := json.Marshal(list) // strings and bytes always encode
	return string(text)
}
