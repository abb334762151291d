package serverpath

import "regexp"

const (
	// remedyStart matches the first words of the remedies that only an operator can apply.
	remedyStart = `(?i:free some|free space|raise ipfs\.|raise the limit there|(?:start or )?add (?:or repair )?peers|add a disk|` +
		`remove some files|delete or move another file|(?:(?:see|check)[a-z ]* )?(?:'|&#39;)cluster-ctl (?:peers|disks|health|ipfs gc))`
	// remedyRest matches the rest of a clause, in plain text and within a JSON, XML or HTML string.
	remedyRest = `(?:&#39;|\.\w|\([^()"\\<\n]*\)|[^;,.:()"\\<&\n])*`
)

// operatorRemedies matches one or more alternatives and what precedes them.
var operatorRemedies = regexp.MustCompile(`([;:.] |, or )` + remedyStart + remedyRest + `(?:, (?:or )?` + remedyStart + remedyRest + `)*`)

// hideRemedies refers a customer to the operator. It works on the text, because that may come from another peer.
func hideRemedies(message string) string {
	return operatorRemedies.ReplaceAllStringFunc(message, func(match string) string {
		before := operatorRemedies.FindStringSubmatch(match)[1]
		if before == ". " {
			return before + "Contact the operator"
		}
		return before + "contact the operator"
	})
}
