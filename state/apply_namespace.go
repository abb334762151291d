package state

import (
	"bytes"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// namespaceTable is a transaction's view of the namespaces. It copies only those that change. The default
// namespace has no record.
type namespaceTable struct {
	stored  map[string]*statepb.Namespace // the namespaces before this log entry; shared with the generation
	changed map[string]*statepb.Namespace // nil marks a removed namespace
}

// get returns the named namespace, or nil if it has no record. The caller must not modify it.
func (n *namespaceTable) get(name string) *statepb.Namespace {
	if namespace, changed := n.changed[name]; changed {
		return namespace
	}
	return n.stored[name]
}

func (n *namespaceTable) exists(name string) bool {
	return name == api.DefaultNamespace || n.get(name) != nil && !trash.Is(name)
}

// edit returns a copy of the named namespace that is stored with this log entry, including the
// caller's modifications. It returns nil if the namespace has no record.
func (n *namespaceTable) edit(name string) *statepb.Namespace {
	if _, changed := n.changed[name]; !changed && n.stored[name] != nil {
		n.set(name, proto.CloneOf(n.stored[name]))
	}
	return n.changed[name]
}

func (n *namespaceTable) set(name string, namespace *statepb.Namespace) {
	if n.changed == nil {
		n.changed = map[string]*statepb.Namespace{}
	}
	n.changed[name] = namespace
}

// publish copies the changed namespaces into the map that readers use. generation.mu must be held.
func (n *namespaceTable) publish() {
	for name, namespace := range n.changed {
		if n.stored[name] = namespace; namespace == nil {
			delete(n.stored, name)
		}
	}
}

// writeNamespaces stores the namespaces that this entry changed.
func (t *tx) writeNamespaces() error {
	value := func(namespace *statepb.Namespace) []byte {
		if namespace == nil {
			return nil
		}
		return marshal(namespace)
	}
	for name, namespace := range t.namespaces.changed {
		if err := t.records.replace(layout.NamespaceKey(name), value(t.namespaces.stored[name]), value(namespace)); err != nil {
			return err
		}
	}
	return nil
}

func unknownNamespace(name string) *api.Error {
	return api.Errorf(api.CodeNotFound, "namespace %.64q does not exist; list the namespaces with 'cluster-ctl namespace ls'", name)
}

// checkNamespaceName repeats the rules of api.ValidateNamespace, which a later release may relax without
// changing the effect of old log entries.
func checkNamespaceName(name string) *api.Error {
	switch {
	case name == api.DefaultNamespace:
		return api.Errorf(api.CodeInvalid, "the default namespace always exists and has no quota; use another namespace")
	case name == "" || len(name) > 63 || name[0] == '-' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "":
		return api.Errorf(api.CodeInvalid, "invalid namespace name %.64q; use 1 to 63 lowercase letters, digits and hyphens", name)
	}
	return nil
}

// putNamespaceOnce applies a PutNamespaceCommand. Its result, also for a retry, is the namespace as it is now.
func (t *tx) putNamespaceOnce(op *statepb.PutNamespaceOp) (Result, error) {
	name := string(op.Name)
	result, err := once(t, op, "put namespace "+name, t.putNamespace)
	if err == nil && result.Err == nil {
		result.namespace = new(describe(name, t.namespaces.get))
	}
	return result, err
}

func (t *tx) putNamespace(op *statepb.PutNamespaceOp) (Result, error) {
	name := string(op.Name)
	if err := layout.CheckErasure(op.Erasure); err != nil {
		return reject(api.CodeInvalid, "%w", err), nil
	}
	if name == api.DefaultNamespace && suitsDefault(op) {
		t.putTrash(op)
		t.putErasure(op)
		t.audit.add(op.By, name, op.At, nil, op.Detail)
		return Result{}, nil
	}
	if refused := checkNamespaceName(name); refused != nil {
		return Result{Err: refused}, nil
	}
	for _, day := range op.Days {
		if day.Day < 0 || day.Day > lastSecond/secondsPerDay {
			return reject(api.CodeInvalid, "the daily usage of namespace %s has an invalid date; use dates such as 2030-01-31", name), nil
		}
	}
	switch exists := t.namespaces.exists(name); {
	case exists && !op.MayUpdate:
		return reject(api.CodeConflict, "namespace %s already exists; change it with 'cluster-ctl namespace update'", name), nil
	case !exists && !op.MayCreate:
		return Result{Err: unknownNamespace(name)}, nil
	case !exists:
		t.namespaces.set(name, &statepb.Namespace{Created: op.At, AccruedAt: clampTime(op.At)})
		if t.recordsEvents() {
			t.namespaces.edit(name).CreatedIndex = t.index
		}
	}
	namespace := t.namespaces.edit(name)
	before := t.quotasOf(name)
	setIfPresent(&namespace.Created, op.Created)
	setIfPresent(&namespace.MaxBytes, op.MaxBytes)
	setIfPresent(&namespace.MaxPins, op.MaxPins)
	setIfPresent(&namespace.MaxPending, op.MaxPending)
	setIfPresent(&namespace.MaxRate, op.MaxRate)
	setIfPresent(&namespace.MaxReplication, op.MaxReplication)
	setIfPresent(&namespace.UnpinGuard, op.UnpinGuard)
	t.putTrash(op)
	t.putErasure(op)
	t.audit.add(op.By, name, op.At, nil, op.Detail)
	t.quotasChanged(name, before, t.quotasOf(name), op.At)
	if string(op.By.GetAction()) == actionRewind && layout.EnabledVersion(t.meta) >= api.IsolationSince {
		return Result{}, t.rewindUsage(name, op.At)
	}
	return Result{}, t.importUsage(name, op.Days, op.At)
}

func setsErasure(op *statepb.PutNamespaceOp) bool {
	return op.Erasure != nil || op.ErasureMinSize != nil || op.ErasureAllowed != nil
}

// erasureRecord names the record with a namespace's erasure settings. The only record of the default namespace
// is that of its trash.
func erasureRecord(name string) string {
	if name == api.DefaultNamespace {
		return trash.Of(name)
	}
	return name
}

// putErasure stores the erasure settings that op has, if any.
func (t *tx) putErasure(op *statepb.PutNamespaceOp) {
	if !setsErasure(op) {
		return
	}
	record := t.namespaces.edit(string(op.Name))
	if record == nil { // see erasureRecord
		record = t.namespaces.editTrash(api.DefaultNamespace)
	}
	if op.Erasure != nil {
		record.Erasure = bytes.Clone(op.Erasure) // op aliases the log entry
	}
	if op.ErasureAllowed != nil {
		record.ErasureAllowed = bytes.Clone(op.ErasureAllowed)
	}
	setIfPresent(&record.ErasureMinSize, op.ErasureMinSize)
}

func setIfPresent[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

func (t *tx) suspendNamespace(op *statepb.SuspendNamespaceOp) (Result, error) {
	name := string(op.Name)
	if refused := checkNamespaceName(name); refused != nil {
		return Result{Err: refused}, nil
	}
	namespace := t.namespaces.edit(name)
	switch {
	case namespace == nil:
		return Result{Err: unknownNamespace(name)}, nil
	case bytes.Equal(namespace.SuspendedFor, op.Reason):
		return Result{}, nil
	case len(namespace.SuspendedFor) == 0 || len(op.Reason) == 0:
		namespace.SuspendedAt = clampTime(op.Since)
	}
	namespace.SuspendedFor = bytes.Clone(op.Reason) // op aliases the log entry
	t.audit.add(op.By, name, op.At, nil, op.Reason)
	return Result{}, nil
}

func (t *tx) removeNamespace(op *statepb.RemoveNamespaceOp) (Result, error) {
	name := string(op.Name)
	if refused := checkNamespaceName(name); refused != nil {
		return Result{Err: refused}, nil
	}
	namespace := t.namespaces.get(name)
	if namespace == nil {
		return Result{Err: unknownNamespace(name)}, nil
	}
	if namespace.Claims > 0 {
		return reject(api.CodeConflict, "namespace %s still has %d pins; unpin them first, or remove it with --force",
			name, namespace.Claims), nil
	}
	held := t.namespaces.get(trash.Of(name))
	if held.GetClaims() > 0 {
		return reject(api.CodeConflict, "namespace %s still has %d pins in its trash; purge them first, or remove it with --force",
			name, held.Claims), nil
	}
	if kinds, err := t.recordKindsOf(name); err != nil {
		return Result{}, err
	} else if kinds = slices.DeleteFunc(kinds, t.isAttached); len(kinds) > 0 {
		return reject(api.CodeConflict, "namespace %s still has %s records; remove them first, or remove it with --force",
			name, kinds[0]), nil
	}
	if err := t.eachAPIToken(name, t.deleteAPIToken); err != nil {
		return Result{}, err
	}
	if err := t.removeAttachedOf(name); err != nil {
		return Result{}, err
	}
	if err := t.removeWebhooksOf(name); err != nil {
		return Result{}, err
	}
	if err := t.editUsage(name, func([]*statepb.UsageDay) []*statepb.UsageDay { return nil }); err != nil {
		return Result{}, err
	}
	if _, err := t.records.removePrefix(layout.Scope(layout.PrefixRetained, name)); err != nil {
		return Result{}, err
	}
	if t.namespaces.set(name, nil); held != nil {
		t.namespaces.set(trash.Of(name), nil)
	}
	t.audit.add(op.By, name, op.At, nil, nil)
	return Result{}, t.removeFeed(name)
}
