package kafkawire

import (
	"os"
	"strings"
	"testing"

	"queenmq/kafkawire/internal/topicconfig"
)

func TestManualListsRequestsAndTopicConfigs(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"requests": Matrix(), "topic-configs": topicconfig.Markdown(), "group-configs": groupConfigTable(), "group-bounds": groupBoundTable(),
	} {
		page := "../docs/kafka-compatibility.md"
		if strings.HasPrefix(name, "group-") {
			page = "../docs/kafka-groups.md"
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		begin, end := "<!-- generated: "+name+" -->\n\n", "\n<!-- /generated -->"
		before, rest, _ := strings.Cut(string(text), begin)
		got, after, ok := strings.Cut(rest, end)
		switch {
		case !ok:
			t.Errorf("%s has no generated section %q", page, name)
		case *update:
			if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o600); err != nil {
				t.Fatal(err)
			}
		case got != want:
			t.Errorf("section %q of %s is out of date: run make golden", name, page)
		}
	}
}
