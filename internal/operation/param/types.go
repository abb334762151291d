package param

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Type converts between the text of a parameter and a Go value.
type Type[T any] struct {
	Kind   route.Kind
	Parse  func(string) (T, error)
	Format func(T) string // "" omits the parameter

	unset      string
	repeatable bool
}

// Default returns t with the text that an absent parameter stands for.
func (t Type[T]) Default(text string) Type[T] {
	t.unset = text
	return t
}

// Always returns t for a parameter that clients send even if its value is zero.
func (t Type[T]) Always() Type[T] {
	t.Format = func(value T) string { return fmt.Sprint(value) }
	return t
}

// Repeatable returns t, a comma-separated list, for a parameter whose repetitions add to the list.
func (t Type[T]) Repeatable() Type[T] {
	t.repeatable = true
	return t
}

// text returns the text to parse, given the values of a parameter.
func (t Type[T]) text(values []string) string {
	if !t.repeatable && len(values) > 1 {
		values = values[:1]
	}
	return cmp.Or(strings.Join(values, ","), t.unset)
}

// Where returns t limited to the values that valid accepts. want describes them, as in "at least 1".
func (t Type[T]) Where(want string, valid func(T) bool) Type[T] {
	parse := t.Parse
	t.Parse = func(text string) (T, error) {
		value, err := parse(text)
		if err == nil && !valid(value) {
			err = isNot(text, want)
		}
		return value, err
	}
	return t
}

func isNot(text, want string) error { return api.Errorf(api.CodeInvalid, "%q is not %s", text, want) }

// The common types. Clients omit their zero values.
var (
	Text    = String[string]()
	Bool    = scalar(route.Bool, "true or false", strconv.ParseBool)
	Integer = scalar(route.Integer, "an integer", strconv.Atoi)
	Count   = scalar(route.Count, "an integer", strconv.Atoi).Where("a non-negative integer", func(n int) bool { return n >= 0 })
	Index   = Unsigned[uint64]("a log index (a non-negative integer)")
	Size    = Type[uint64]{Kind: route.Text, Parse: syntax.Size, Format: NonZero[uint64]}
	Peer    = Type[peer.ID]{Kind: route.Peer, Parse: api.DecodePeer, Format: NonZero[peer.ID]}
	Cid     = Type[api.Cid]{Kind: route.Cid, Parse: api.ParseCid, Format: api.Cid.String}
	Cids    = Commas(route.Cids, Cid)
	Time    = Type[time.Time]{Kind: route.Time, Parse: api.ParseTime, Format: formatTime}
	// Duration is positive.
	Duration = scalar(route.Duration, aDuration, syntax.Duration).Where(aDuration, func(d time.Duration) bool { return d > 0 })
)

// Not is a flag that is true by default. Its field holds the opposite.
var Not = Type[bool]{Kind: route.Bool,
	Parse: func(text string) (bool, error) {
		on, err := Bool.Parse(text)
		return !on, err
	},
	Format: func(off bool) string {
		if off {
			return "false"
		}
		return ""
	}}

const aDuration = "a duration, such as 2h"

// scalar returns a type whose errors say what is wanted, instead of what parse says.
func scalar[T comparable](kind route.Kind, want string, parse func(string) (T, error)) Type[T] {
	return Type[T]{Kind: kind, Format: NonZero[T], Parse: func(text string) (T, error) {
		value, err := parse(text)
		if err != nil {
			err = isNot(text, want)
		}
		return value, err
	}}
}

// NonZero formats a value as fmt does, and omits the zero value.
func NonZero[T comparable](value T) string {
	var zero T
	if value == zero {
		return ""
	}
	return fmt.Sprint(value)
}

func formatTime(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(time.RFC3339Nano)
}

// String is any text.
func String[T ~string]() Type[T] { return Checked(func(T) error { return nil }) }

// Checked is a text that check accepts.
func Checked[T ~string](check func(T) error) Type[T] {
	return Type[T]{Kind: route.Text,
		Parse:  func(text string) (T, error) { return T(text), check(T(text)) },
		Format: func(value T) string { return string(value) }}
}

// OneOf is one of some words.
func OneOf(words ...string) Type[string] {
	return Text.Where(strings.Join(words, " or "), func(word string) bool { return slices.Contains(words, word) })
}

// Unsigned is a number that fits in T. want describes it in errors.
func Unsigned[T uint32 | uint64](want string) Type[T] {
	return scalar(route.Count, want, func(text string) (T, error) {
		n, err := strconv.ParseUint(text, 10, 64)
		if uint64(T(n)) != n {
			err = strconv.ErrRange
		}
		return T(n), err
	})
}

// Optional tells an absent parameter (nil) from a zero value.
func Optional[T bool | int | uint32 | uint64](t Type[T]) Type[*T] {
	return Type[*T]{Kind: t.Kind,
		Parse: func(text string) (*T, error) {
			value, err := t.Parse(text)
			return &value, err
		},
		Format: func(value *T) string {
			if value == nil {
				return ""
			}
			return fmt.Sprint(*value)
		}}
}

// Commas is a comma-separated list.
func Commas[T any](kind route.Kind, item Type[T]) Type[[]T] {
	return Type[[]T]{Kind: kind,
		Parse: func(list string) (values []T, _ error) {
			for text := range strings.SplitSeq(list, ",") {
				value, err := item.Parse(text)
				if err != nil {
					return nil, err
				}
				values = append(values, value)
			}
			return values, nil
		},
		Format: func(values []T) string {
			texts := make([]string, len(values))
			for i, value := range values {
				texts[i] = item.Format(value)
			}
			return strings.Join(texts, ",")
		}}
}

// Convert returns t for a field of another type.
func Convert[T, Field any](t Type[T], toField func(T) Field, fromField func(Field) T) Type[Field] {
	return Type[Field]{Kind: t.Kind,
		Parse: func(text string) (Field, error) {
			value, err := t.Parse(text)
			return toField(value), err
		},
		Format: func(field Field) string { return t.Format(fromField(field)) }}
}
