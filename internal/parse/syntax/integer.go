package syntax

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Integer parses a whole number, also as spreadsheets and data frames write it: 2, 2.0 or 2,00.
// It refuses 2.000, which is two thousand in some countries.
func Integer(text string) (int, error) {
	digits := strings.TrimSpace(text)
	if mark := strings.IndexAny(digits, ".,"); mark >= 0 {
		if fraction := digits[mark+1:]; fraction != "" && fraction != "000" && strings.Trim(fraction, "0") == "" {
			digits = digits[:mark]
		}
	}
	n, err := strconv.Atoi(digits)
	if err != nil {
		return 0, fmt.Errorf("%.100q is not an integer", text)
	}
	return n, nil
}

// JSONInteger is a number that is decoded from JSON by the function Integer. null and "" are 0.
type JSONInteger int

// UnmarshalJSON reads a string or a number.
func (n *JSONInteger) UnmarshalJSON(data []byte) error {
	value, err := strconv.Atoi(string(data))
	if err != nil {
		text, ok := scalar(data)
		if !ok {
			return errors.New("expected an integer, not an array or an object")
		}
		if text == "" {
			return nil
		}
		if value, err = Integer(text); err != nil {
			return err
		}
	}
	*n = JSONInteger(value)
	return nil
}
