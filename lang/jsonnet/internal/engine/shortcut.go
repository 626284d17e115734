package engine

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// shortcut is a Go version of a function of std that go-jsonnet has in Jsonnet. It handles
// the usual arguments, and returns the zero value for others.
type shortcut struct {
	signature string
	// frames is at least the number of frames that the Jsonnet version has on the stack
	// while it evaluates an argument or computes. TestRandomStdCalls checks it.
	frames int
	run    builtinFunc
	// order is that in which the Jsonnet version evaluates its arguments, if not from
	// left to right. It must evaluate them all.
	order []int
}

func (s shortcut) newBuiltin() (string, *builtin) {
	name, b := newBuiltin(s.signature, nil)
	if b.frames = s.frames; s.order != nil {
		b.order = s.order
	}
	b.run = func(m *Machine, a []value, _ *callSite) value {
		if v := s.run(m, a, nil); v.data != nil {
			return v
		}
		arguments := make([]*thunk, len(a))
		for i := range a {
			arguments[i] = &thunk{value: a[i]}
		}
		return m.call(as[*function](m.force(m.getInterpreted(name))), nil, arguments...)
	}
	return name, b
}

func listShortcuts() []shortcut {
	listKeys := func(withHidden bool) builtinFunc {
		return func(m *Machine, a []value, _ *callSite) value { return m.listKeys(as[*object](a[0]), withHidden) }
	}
	hasKey := func(withHidden bool) builtinFunc {
		return func(_ *Machine, a []value, _ *callSite) value {
			return newBoolean(as[*object](a[0]).has(a[1].asString(), withHidden))
		}
	}
	return []shortcut{
		{signature: "isString(v)", frames: 2, run: testType[*text]},
		{signature: "isNumber(v)", frames: 2, run: testType[number]},
		{signature: "isBoolean(v)", frames: 2, run: testType[boolean]},
		{signature: "isObject(v)", frames: 2, run: testType[*object]},
		{signature: "isArray(v)", frames: 2, run: testType[*array]},
		{signature: "isFunction(v)", frames: 2, run: testType[*function]},
		{signature: "objectFields(o)", frames: 2, run: listKeys(false)},
		{signature: "objectFieldsAll(o)", frames: 2, run: listKeys(true)},
		{signature: "objectHas(o,f)", frames: 2, run: hasKey(false)},
		{signature: "objectHasAll(o,f)", frames: 2, run: hasKey(true)},
		{signature: "startsWith(a,b)", frames: 3, run: testStrings(strings.HasPrefix)},
		{signature: "endsWith(a,b)", frames: 3, run: testStrings(strings.HasSuffix)},
		{signature: "split(str,c)", frames: 4, run: func(m *Machine, a []value, _ *callSite) value {
			return splitLeft(m, []value{a[0], a[1], newInteger(-1)}, nil)
		}},
		{signature: "asciiUpper(str)", frames: 14, run: shiftLetters('a', 'A')},
		{signature: "asciiLower(str)", frames: 14, run: shiftLetters('A', 'a')},
		{signature: "findSubstr(pat,str)", frames: 20, run: findSubstrings},
		{signature: "slice(indexable,index,end,step)", frames: 10, run: sliceString, order: []int{3, 0, 1, 2}},
		{signature: "format(str,vals)", frames: formatFrames, run: (*Machine).format, order: []int{1, 0}},
		{signature: "mod(a,b)", frames: formatFrames + 2, run: func(m *Machine, a []value, _ *callSite) value {
			if is[number](a[0]) {
				return newNumber(math.Mod(a[0].num, a[1].asNumber()))
			}
			return m.format(a, nil)
		}},
	}
}

func testStrings(test func(a, b string) bool) builtinFunc {
	return func(_ *Machine, a []value, _ *callSite) value {
		if !is[*text](a[0]) || !is[*text](a[1]) {
			return value{}
		}
		return newBoolean(test(a[0].asString(), a[1].asString()))
	}
}

// shiftLetters moves the alphabet that starts at from to the one that starts at to.
func shiftLetters(from, to rune) builtinFunc {
	return func(_ *Machine, a []value, _ *callSite) value {
		if !is[*text](a[0]) {
			return value{}
		}
		return newString(strings.Map(func(r rune) rune {
			if r >= from && r < from+26 {
				return r - from + to
			}
			return r
		}, a[0].asString()))
	}
}

// findSubstrings includes overlapping matches.
func findSubstrings(_ *Machine, a []value, _ *callSite) value {
	pattern, s := a[0].asString(), a[1].asString()
	var found []int
	index := 0
	for offset := range s {
		if pattern != "" && strings.HasPrefix(s[offset:], pattern) {
			found = append(found, index)
		}
		index++
	}
	return makeArray(len(found), func(i int) value { return newInteger(found[i]) })
}

func sliceString(_ *Machine, a []value, _ *callSite) value {
	t, ok := a[0].data.(*text)
	if !ok || !is[null](a[3]) && (!is[number](a[3]) || a[3].num != 1) {
		return value{}
	}
	bounds := [2]int{0, t.count()}
	for i, bound := range a[1:3] {
		switch {
		case is[null](bound):
		case !is[number](bound) || !isInteger(bound.num):
			return value{}
		case bound.num < 0:
			bounds[i] = max(0, t.count()+int(bound.num))
		default:
			bounds[i] = int(bound.num)
		}
	}
	return newString(t.slice(bounds[0], bounds[1]))
}

const (
	// formatFrames covers the evaluation of std.format's values.
	formatFrames = 16
	// The Jsonnet version also recurses over the characters of a directive and of its output.
	directiveFrames, framesPerCharacter = 16, 3
)

// directive is a conversion such as %(name)-5s.
type directive struct {
	key            string
	hasKey         bool
	isLeft, isZero bool
	width          int
	verb           byte
	// length counts the bytes after the %.
	length int
}

// parseDirective reads what follows a %. verb is 0 for all but the common forms.
func parseDirective(s string) (d directive) {
	rest := s
	if inside, ok := strings.CutPrefix(rest, "("); ok {
		d.key, rest, d.hasKey = strings.Cut(inside, ")")
	}
	flags := rest[:len(rest)-len(strings.TrimLeft(rest, "-0"))]
	d.isLeft, d.isZero, rest = strings.Contains(flags, "-"), strings.Contains(flags, "0"), rest[len(flags):]
	for ; rest != "" && rest[0] >= '0' && rest[0] <= '9' && d.width < 1000; rest = rest[1:] {
		d.width = d.width*10 + int(rest[0]-'0')
	}
	if rest != "" && strings.IndexByte("sdiu%", rest[0]) >= 0 {
		d.verb, d.length = rest[0], len(s)-len(rest)+1
	}
	return d
}

// format is std.format for %s, %d and %%.
func (m *Machine) format(a []value, _ *callSite) value {
	if !is[*text](a[0]) {
		return value{}
	}
	rest := a[0].asString()
	named, _ := a[1].data.(*object)
	values := []*thunk{{value: a[1]}}
	if all, ok := a[1].data.(*array); ok {
		values = all.items
	}
	out := make([]byte, 0, len(rest)+32)
	for {
		before, after, found := strings.Cut(rest, "%")
		if out = append(out, before...); !found {
			break
		}
		d := parseDirective(after)
		var v value
		switch {
		case d.verb == 0:
			return value{}
		case d.verb == '%':
			v = newString("%")
		case named != nil && d.hasKey && named.has(d.key, true):
			v = m.getField(named, named.top, d.key)
		case named == nil && len(values) > 0:
			v, values = m.force(values[0]), values[1:]
		default:
			return value{}
		}
		converted, ok := m.convert(d, v)
		if !ok {
			return value{}
		}
		padding := strings.Repeat(" ", max(0, d.width-utf8.RuneCountInString(converted)))
		out = appendIf(append(appendIf(out, !d.isLeft, padding), converted...), d.isLeft, padding)
		rest = after[d.length:]
	}
	if named == nil && len(values) > 0 {
		return value{}
	}
	m.require(directiveFrames)
	return newString(string(out))
}

// convert formats one value, without the padding with spaces.
func (m *Machine) convert(d directive, v value) (s string, ok bool) {
	characters := d.length + d.width
	switch {
	case d.verb == 's' || d.verb == '%':
		s = m.toText(v).String()
	case !is[number](v) || math.Abs(v.num) >= 1e15:
		return "", false
	default:
		sign, digits := "", strconv.FormatInt(int64(math.Abs(v.num)), 10)
		if v.num <= -1 {
			sign = "-"
		}
		if characters += len(digits); d.isZero && !d.isLeft {
			sign += strings.Repeat("0", max(0, d.width-len(sign)-len(digits)))
		}
		s = sign + digits
	}
	m.require(directiveFrames + framesPerCharacter*characters)
	return s, true
}
