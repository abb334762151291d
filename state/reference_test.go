package state_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// TestPage checks that docs/reference/protocols.md lists the log's commands.
func TestPage(t *testing.T) {
	commands, messages := refdoc.Comments(t, "."), refdoc.Comments(t, "statepb")
	var rows [][]string
	ops := (&statepb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range ops.Len() {
		op := ops.Get(i)
		name := ""
		for word := range strings.SplitSeq(string(op.Name()), "_") {
			name += strings.NewReplacer("Api", "API", "Ids", "IDs").Replace(strings.ToUpper(word[:1]) + word[1:])
		}
		_, does, said := strings.Cut(cmp.Or(commands[name+"Command"], messages[name+"Op"]), " ")
		if !said {
			t.Errorf("no comment says what %sCommand does", name)
		}
		var holds []string
		for f := range op.Message().Fields().Len() {
			holds = append(holds, string(op.Message().Fields().Get(f).Name()))
		}
		rows = append(rows, []string{"`" + string(op.Name()) + "`", fmt.Sprint(op.Number()), strings.Join(holds, ", "), strings.TrimSuffix(does, ".")})
	}
	refdoc.Table(t, "../docs/reference/protocols.md", []string{"command", "number", "holds", "does"}, rows)
}
