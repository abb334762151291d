package pinlist

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// synonyms maps other names of columns, normalized by columnKey, to the parameter that they set.
var synonyms = map[string]string{
	"replicas": "replication", "copies": "replication", "replicationfactor": "replication",
	"minreplicas": "replicationmin", "replicasmin": "replicationmin", "maxreplicas": "replicationmax", "replicasmax": "replicationmax",
	"expires": "expireat", "expiresat": "expireat", "expiry": "expireat", "expirydate": "expireat", "expiration": "expireat", "expirationdate": "expireat",
	"protected": "protect", "meta": "metakey", "keyvalues": "metakey",
}

// descriptiveColumns say what the content is or where it was, and not how to keep it. Any other column that sets no
// option is refused, because it may ask for something.
var descriptiveColumns = strings.Fields(`
	id no number index row uuid requestid userid groupid group publickey owner account accountid user author
	size filesize filesizeinbytes sizebytes dagsize pinsize bytes blocks numberoffiles files parts shards
	type mimetype contenttype format extension network scope regions delegates info pins deals txhash encryption vectorized isduplicate
	date time timestamp created createdat createdon updated updatedat lastupdate modified lastmodified inserted insertedat
	added dateadded uploaded uploadedat uploaddate datepinned pinned pinnedat timecreated timepinned
	description note notes comment comments remarks revision reference warning`)

// isDescriptive reports whether a column that sets no option can be ignored.
func isDescriptive(name string) bool {
	key := columnKey(name)
	return key == "" || isStatus(name) || slices.Contains(descriptiveColumns, key) ||
		findColumns([]string{name}, slices.Concat(referenceColumns, nameColumns)) != nil
}

// refuseUnknown returns an error for the first of the ignored columns or keys that is not descriptive.
// An unpin has no options, so it needs none of them.
func (r *Reader) refuseUnknown(what string, ignored []string) error {
	at := slices.IndexFunc(ignored, func(name string) bool { return !isDescriptive(name) })
	if at < 0 || r.options.Unpinning {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the %s %.100q is not known; rename it to an option such as replication, expire_at or "+
		"user_allocations, or to meta-KEY to keep it as metadata, or remove it", what, ignored[at])
}

// assignedColumns are what the cluster has added to the pins in the CSV of 'pin ls'.
var assignedColumns = []string{"allocations", "created", "bytes", "blocks"}

func (t *table) isOwnListing() bool {
	return slices.Contains(t.header, "created") && slices.Contains(t.header, "replication_factor_min")
}

// checkNamespace refuses an entry that would be applied to another namespace than its own by accident.
// JSON listings do not name the default namespace, so it counts as none.
func (r *Reader) checkNamespace(name string) error {
	if name == "" || name == api.DefaultNamespace || name == r.options.Namespace || r.options.FromAnyNamespace {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the entry is of the namespace %.100q; give 'cluster-ctl --namespace NAME' the entries that are to apply to NAME", name)
}

// readMetadata adds a JSON object, which may be nested as Pinata does, to the metadata.
func readMetadata(options *api.PinOptions, text string) error {
	fields := object{"metadata": json.RawMessage(text)}
	var values syntax.JSONStrings
	if objectOf(fields["metadata"]) == nil && text != "null" {
		return fmt.Errorf(`%.100q is not a JSON object such as {"key": "value"}`, text)
	}
	if nested := objectOf(fields["metadata"])["keyvalues"]; objectOf(nested) != nil || string(nested) == "null" {
		flattenMetadata(fields)
	}
	if err := json.Unmarshal(fields["metadata"], &values); err != nil {
		return err
	}
	if options.Name == "" && fields["name"] != nil {
		options.Name = cellOf(fields["name"])
	}
	if options.Metadata == nil {
		options.Metadata = map[string]string{}
	}
	maps.Copy(options.Metadata, values)
	return nil
}
