package reader

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// The forms of a number in Clojure, without the sign.
var (
	ednInteger = regexp.MustCompile(`^(\d+|0[xX][[:xdigit:]]+)N?$`) // A leading 0 means octal.
	ednRadix   = regexp.MustCompile(`^([1-9]\d?)[rR]([[:alnum:]]+)$`)
	ednRatio   = regexp.MustCompile(`^0*(\d+)/0*(\d+)$`)
	ednFloat   = regexp.MustCompile(`^0*(\d+)(?:\.(\d*))?([eE][-+]?\d{1,4})?(M?)$`)
)

// maxNumberBytes bounds a number that must be converted, which takes quadratic time.
const maxNumberBytes = 1000

// ednNumber converts a number to JSON, so that two are equal if they are equal in Clojure. A ratio
// or a decimal such as 1M equals no integer and no float, so it becomes a string.
func ednNumber(word string) (string, error) {
	if word == "0" || word[0] != '0' && digits([]byte(word)) {
		return word, nil
	}
	sign, text := "", strings.TrimPrefix(word, "+")
	if word[0] == '-' {
		sign, text = "-", word[1:]
	}
	if len(text) <= maxNumberBytes {
		if number, ok := convertNumber(sign, text); ok {
			return number, nil
		}
	}
	return "", fmt.Errorf("invalid number %s", events.Quoted(word))
}

func convertNumber(sign, text string) (number string, ok bool) {
	if m := ednInteger.FindStringSubmatch(text); m != nil {
		n, ok := new(big.Int).SetString(sign+m[1], 0)
		return n.String(), ok
	}
	if m := ednRadix.FindStringSubmatch(text); m != nil {
		base, _ := strconv.Atoi(m[1])
		if base < 2 || base > 36 {
			return "", false
		}
		n, ok := new(big.Int).SetString(sign+m[2], base)
		return n.String(), ok
	}
	if m := ednRatio.FindStringSubmatch(text); m != nil && m[2] != "0" {
		ratio, _ := new(big.Rat).SetString(sign + m[1] + "/" + m[2])
		if ratio.IsInt() {
			return ratio.RatString(), true
		}
		return `"'` + ratio.RatString() + `"`, true
	}
	m := ednFloat.FindStringSubmatch(text)
	if m == nil {
		return "", false
	}
	number = sign + m[1] + "." + cmp.Or(m[2], "0") + m[3]
	if m[4] == "" {
		return number, true
	}
	decimal, _ := new(big.Rat).SetString(number)
	places, _ := decimal.FloatPrec()
	return `"'` + decimal.FloatString(places) + `M"`, true
}
