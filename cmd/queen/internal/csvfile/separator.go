package csvfile

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// separators are the candidates for detection.
const separators = ",;\t|"

// ParseSeparator reads a separator that a user typed: one character, "tab" or `\t`.
func ParseSeparator(text string) (rune, error) {
	if strings.EqualFold(text, "tab") || text == `\t` {
		return '\t', nil
	}
	c, size := utf8.DecodeRuneInString(text)
	if size != len(text) || unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("\"\r\n\x00\ufffd", c) {
		return 0, fmt.Errorf("%q is not a separator; give one character, such as ';', or the word tab", text)
	}
	return c, nil
}

func describe(separator rune) string {
	if separator == '\t' {
		return "tab"
	}
	return fmt.Sprintf("%q", separator)
}

// separatorLine matches Excel's first line "sep=;". Saving it again can quote or pad it.
var separatorLine = regexp.MustCompile(`^(?i)(?:sep=(.)|"sep=(.)")[,;\t ]*$`)

// declaredSeparator returns the separator that a sep= line names, or 0 for any other record.
func declaredSeparator(rec record) rune {
	match := separatorLine.FindSubmatch(rec.text)
	if match == nil {
		return 0
	}
	c, _ := ParseSeparator(string(match[1]) + string(match[2]))
	return c
}

// detectSeparator returns the candidate that fits the sample best. The header decides between a
// semicolon and the decimal commas below it. A file in which no candidate occurs has one column.
func detectSeparator(sample []record) (rune, error) {
	best, rival, bestScore, line := ',', rune(0), 0, 0
	for _, candidate := range separators {
		switch score, first := fit(sample, candidate); {
		case score > bestScore:
			best, rival, bestScore, line = candidate, 0, score, first
		case score == bestScore && score > 0:
			rival = candidate
		}
	}
	if rival != 0 {
		return 0, errorAt(line, "the separator could be %s or %s; choose one with --csv-separator", describe(best), describe(rival))
	}
	return best, nil
}

// fit scores how regular a table the separator makes, and returns the table's first line. Each
// record of the best width counts, and counts again if the record before it has that width too.
func fit(sample []record, separator rune) (score, line int) {
	scores, lines, previous := map[int]int{}, map[int]int{}, 0
	for _, rec := range sample {
		width := rec.width(separator)
		scores[width]++
		if width == previous {
			scores[width]++
		}
		lines[width], previous = cmp.Or(lines[width], rec.line), width
		if width > 1 && scores[width] > score {
			score, line = scores[width], lines[width]
		}
	}
	return score, line
}
