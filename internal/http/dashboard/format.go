package dashboard

import (
	"fmt"
	"html/template"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// templateFuncs returns the functions of the templates. None returns markup: html/template escapes all
// their results.
func templateFuncs() template.FuncMap {
	return template.FuncMap{
		"bytes":    humanize.IBytes,
		"number":   number,
		"gbMonths": api.FormatGBMonths,
		"count":    count,
		"duration": duration,
		"relative": func(t time.Time) string { return relative(t, time.Now()) },
		"utc":      func(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" },
		"rfc3339":  func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
		"past":     func(t time.Time) bool { return !t.IsZero() && t.Before(time.Now()) },
		"text":     printable,
		"clip":     clip,
		"short":    func(id fmt.Stringer) string { return shorten(id.String()) },
		"sentence": sentence,
		"words":    func(name string) string { return strings.NewReplacer("_", " ", ".", " ").Replace(name) },
		"commands": splitCommands,
		"split":    strings.Split,
		"link":     withParams,
		"title":    filename.Title,
		"metadata": filename.Without,
		"pinURL":   pinURL,
		"meter":    newMeter,
		"status":   statusBadge,
		"health":   healthBadge,
		"hook":     webhookBadge,
		"event":    eventBadge,
		"reason":   repairLabel,
		"state":    peerBadge,
	}
}

func number(n uint64) string { return humanize.BigComma(new(big.Int).SetUint64(n)) }

// count returns a number with a noun, such as "1,200 pins".
func count(n uint64, noun string) string {
	return number(n) + " " + english.PluralWord(int(min(n, 2)), noun, "")
}

// duration formats seconds in one unit, such as "12 min".
func duration(seconds float64) string {
	switch {
	case seconds < 90:
		return fmt.Sprintf("%.0f s", seconds)
	case seconds < 90*60:
		return fmt.Sprintf("%.0f min", seconds/60)
	case seconds < 48*60*60:
		return fmt.Sprintf("%.0f h", seconds/(60*60))
	}
	return fmt.Sprintf("%.0f days", seconds/(24*60*60))
}

func relative(t, now time.Time) string {
	switch seconds := now.Sub(t).Seconds(); {
	case seconds <= -1:
		return "in " + duration(-seconds)
	case seconds < 5:
		return "just now"
	default:
		return duration(seconds) + " ago"
	}
}

// printable shows control characters, bidirectional overrides and invalid UTF-8 as escapes, so that a
// name cannot reorder or hide the text around it.
func printable(text string) string {
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 || unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			out.WriteString(strings.Trim(strconv.QuoteToASCII(text[:size]), `"`))
		} else {
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String()
}

// maxCellRunes bounds the names in lists, which bounds the size of a page.
const maxCellRunes = 80

// clip is like printable, and shortens long text.
func clip(text string) string {
	runes := []rune(printable(text))
	if len(runes) > maxCellRunes {
		runes = append(runes[:maxCellRunes-1], '…')
	}
	return string(runes)
}

// shorten abbreviates a CID or peer ID. IDs of one kind begin alike, so it keeps the end too.
func shorten(id string) string {
	if len(id) <= 20 {
		return id
	}
	return id[:10] + "…" + id[len(id)-8:]
}

// sentence capitalizes a message and ends it with a full stop. It leaves a first word that is not
// all letters, which may be a CID or a name.
func sentence(text string) string {
	first, _, _ := strings.Cut(text, " ")
	if first != "" && strings.Trim(strings.TrimRight(first, ":,;"), "abcdefghijklmnopqrstuvwxyz") == "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if text == "" || strings.HasSuffix(text, ".") || strings.HasSuffix(text, "…") {
		return text
	}
	return text + "."
}

// span is a piece of a message.
type span struct {
	Text string
	Code bool // a command
}

var quotedCommand = regexp.MustCompile(`'((?:cluster-ctl|cluster-service|ipfs) [^']*)'`)

// splitCommands separates the quoted commands of a message from its prose.
func splitCommands(message string) (spans []span) {
	message = printable(message)
	end := 0
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(message, -1) {
		spans = append(spans, span{Text: message[end:at[0]]}, span{Text: message[at[2]:at[3]], Code: true})
		end = at[1]
	}
	return append(spans, span{Text: message[end:]})
}

// pinURL returns the address of a pin's page. tab is empty, or a path such as "/files".
func pinURL(c api.Cid, namespace, tab string) string {
	if namespace == api.DefaultNamespace {
		namespace = ""
	}
	return withParams("/ui/pins/"+c.String()+tab, "namespace", namespace)
}
