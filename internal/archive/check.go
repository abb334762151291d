package archive

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checker compares snapshots with the catalog, and marks the blocks that they need.
type checker struct {
	*session
	walker *walker
	used   usage
	last   api.BackupFiles // an unchanged cluster gives a series of snapshots with the same files
	damage DamagedSnapshot // of last

	decrypt func(io.Reader) error // see VerifyOptions.Decrypt
}

func (s *session) newChecker(decrypt func(io.Reader) error) *checker {
	return &checker{session: s, walker: newWalker(s.catalog), decrypt: decrypt}
}

func (d *DamagedSnapshot) any() bool { return d.Lost > 0 || len(d.Problems) > 0 }

// note records an error that is about a damaged file, and returns any other.
func (d *DamagedSnapshot) note(err error) error {
	if damaged := (*damagedFileError)(nil); errors.As(err, &damaged) {
		d.Problems = append(d.Problems, damaged.Error())
		return nil
	}
	return err
}

func (c *checker) check(ctx context.Context, snapshot api.BackupSnapshot) (DamagedSnapshot, error) {
	secrets := snapshot.Files.Secrets
	if snapshot.Files.Secrets = ""; snapshot.Files != c.last {
		c.last, c.damage = snapshot.Files, DamagedSnapshot{}
		if err := c.damage.note(c.findLost(ctx, snapshot)); err != nil {
			return c.damage, err
		}
	}
	damage := c.damage
	damage.ID, damage.Problems = snapshot.ID, damage.Problems[:len(damage.Problems):len(damage.Problems)]
	err := damage.note(c.checkSecrets(ctx, secrets))
	return damage, err
}

func (c *checker) checkSecrets(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	file, err := c.fetch(ctx, c.slot, name)
	if err != nil {
		return err
	}
	defer file.remove()
	if c.decrypt != nil {
		if err := c.decrypt(file.reader()); err != nil {
			return &damagedFileError{name, fmt.Sprintf("cannot be decrypted: %v", err)}
		}
	}
	return nil
}

func (c *checker) findLost(ctx context.Context, snapshot api.BackupSnapshot) error {
	incomplete, err := c.incompletePins(ctx, c.slot, snapshot)
	if err != nil {
		return err
	}
	defer incomplete.close()
	export, err := c.fetch(ctx, c.slot, snapshot.Files.Pinset)
	if err != nil {
		return err
	}
	defer export.remove()
	return survey(ctx, export, c.walker, &c.used, func(pin Pin) error {
		known, err := incomplete.missing(pin)
		if pin.Missing != nil && known == nil {
			if c.damage.Lost++; c.damage.Lost <= MaxListedPins {
				c.damage.Pins = append(c.damage.Pins, pin)
			}
		}
		return err
	})
}

// checkSnapshots returns the blocks that snapshots need, and those snapshots that are damaged.
func (s *session) checkSnapshots(ctx context.Context, snapshots []api.BackupSnapshot) (used *usage, damaged []DamagedSnapshot, err error) {
	c := s.newChecker(nil)
	for _, snapshot := range snapshots {
		damage, err := c.check(ctx, snapshot)
		if err != nil {
			return nil, nil, err
		}
		if damage.any() {
			damaged = append(damaged, damage)
		}
	}
	return &c.used, damaged, nil
}
