package sorted

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// position is the place of a pin in an order.
type position struct {
	key int64 // Unix microseconds, bytes, or unknownSize
	cid api.Cid

	skipped bool // the pin does not match the search
}

const unknownSize = -1

func timePosition(pin api.Pin) position {
	if pin.Timestamp.IsZero() { // the time index has such a pin at 0
		return position{cid: pin.Cid}
	}
	return position{key: pin.Timestamp.UnixMicro(), cid: pin.Cid}
}

func sizePosition(pin api.SizedPin) position {
	if pin.Bytes == nil {
		return position{key: unknownSize, cid: pin.Cid}
	}
	return position{key: int64(min(*pin.Bytes, math.MaxInt64)), cid: pin.Cid}
}

func compare(order api.PinOrder, a, b position) int {
	if order == api.OrderNewest || order == api.OrderLargest {
		a, b = b, a
	}
	byKey := cmp.Compare(a.key, b.key)
	if order == api.OrderSmallest && (a.key == unknownSize || b.key == unknownSize) {
		byKey = -byKey
	}
	return cmp.Or(byKey, strings.Compare(a.cid.KeyString(), b.cid.KeyString()))
}

// follows reports whether p comes after a cursor. The zero cursor precedes everything.
func (p position) follows(order api.PinOrder, cursor position) bool {
	return !cursor.cid.Defined() || compare(order, cursor, p) < 0
}

func (p position) cursor(order api.PinOrder) string {
	return fmt.Sprintf("%s.%d.%s", order, p.key, p.cid)
}

func parseCursor(order api.PinOrder, text string) (position, error) {
	if text == "" {
		return position{}, nil
	}
	rest, sameOrder := strings.CutPrefix(text, string(order)+".")
	number, id, _ := strings.Cut(rest, ".")
	key, badKey := strconv.ParseInt(number, 10, 64)
	c, badCid := api.DecodeCid(id)
	if !sameOrder || badKey != nil || badCid != nil {
		return position{}, api.Errorf(api.CodeInvalid, "%.100q is not a cursor of the order %s; use that of the last pin of the previous page", text, order)
	}
	return position{key: key, cid: c}, nil
}
