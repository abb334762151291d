package divergence

import (
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

func omittedName(saved string) string {
	return omittedPrefix + strings.TrimSuffix(strings.TrimPrefix(saved, savedPrefix), savedSuffix) + ".txt"
}

// omitted names the records and webhooks that an export of the pinset omits because they have a secret.
func (r *Rescue) omitted() (names []string, err error) {
	for record, err := range r.pinset.Records("", api.AllNamespaces) {
		if err != nil {
			return names, err
		}
		if record.HasSecret {
			names = append(names, record.RecordKey.String())
		}
	}
	for webhook, err := range r.pinset.Webhooks(api.AllNamespaces) {
		if err != nil {
			return names, err
		}
		names = append(names, fmt.Sprintf("webhook %s %q of namespace %s", webhook.ID, webhook.Name, webhook.Namespace)) // a URL can be a secret
	}
	return names, nil
}

// saveOmitted writes the names of what the saved pinset omits and the current pinset does not have.
func (r *Rescue) saveOmitted(m marker) error {
	current, err := r.omitted()
	if err != nil {
		return err
	}
	kept := make(map[string]bool, len(current))
	for _, name := range current {
		kept[name] = true
	}
	var lost []byte
	for _, name := range m.Omitted {
		if !kept[name] {
			lost = fmt.Appendln(lost, name)
		}
	}
	if lost == nil {
		return nil
	}
	return atomicfile.Replace(r.fs, r.path(omittedName(m.Saved)), lost)
}
