package adder

import "github.com/holdfast-ipfs/holdfast/api"

// outputs keeps the results that an add sends to the client in order. A root's result waits until
// the add has succeeded, so the entries of later roots wait behind it. Progress is emitted at once.
type outputs struct {
	emit   func(api.AddedOutput) error
	memory *reservation
	roots  []api.AddedOutput
	held   []heldOutput

	topLevel []string // the first entries of a wrapping directory
}

// heldOutput is a delayed output, with the number of roots that must be emitted before it.
type heldOutput struct {
	api.AddedOutput
	roots int
}

func (o *outputs) root(root api.AddedOutput) error {
	o.roots = append(o.roots, root)
	return o.memory.acquire(bytesPerRoot + len(root.Name))
}

// entry emits the output of a file or directory below a root, or delays it if an earlier root is
// still waiting.
func (o *outputs) entry(entry api.AddedOutput) error {
	if o.noteTopLevel(entry); len(o.roots) == 0 {
		return o.emit(entry)
	}
	o.held = append(o.held, heldOutput{entry, len(o.roots)})
	return o.memory.acquire(bytesPerOutput + len(entry.Name))
}

// release emits the delayed results once the add has succeeded, each root after its entries.
func (o *outputs) release() error {
	held := o.held
	for i, root := range o.roots {
		for ; len(held) > 0 && held[0].roots == i; held = held[1:] {
			if err := o.emit(held[0].AddedOutput); err != nil {
				return err
			}
		}
		if err := o.emit(root); err != nil {
			return err
		}
	}
	return nil
}
