package engine

import (
	"cmp"
	"slices"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
)

func (c *compiler) compileBinary(n *ast.Binary, s *scope, isTail bool) code {
	left, right := c.compile(n.Left, s), c.compileAt(n.Right, s, isTail)
	m, site, op := c.m, c.locate(n.Loc()), n.Op
	switch op {
	case ast.BopAnd, ast.BopOr:
		return func(f *frame) value {
			a := left(f)
			if a.asBoolean() == (op == ast.BopOr) {
				return m.mark(a, site, a, value{})
			}
			b := right(f)
			b.asBoolean()
			return m.mark(b, site, a, b)
		}
	case ast.BopPlus:
		return func(f *frame) value {
			a, b := left(f), right(f)
			return m.add(a, b, site)
		}
	case ast.BopManifestEqual, ast.BopManifestUnequal:
		return func(f *frame) value {
			a, b := left(f), right(f)
			return m.mark(newBoolean(m.equal(a, b) == (op == ast.BopManifestEqual)), site, a, b)
		}
	case ast.BopLess, ast.BopLessEq, ast.BopGreater, ast.BopGreaterEq:
		// holds is indexed by the order of the operands, plus one.
		holds := [3]bool{op == ast.BopLess || op == ast.BopLessEq, op == ast.BopLessEq || op == ast.BopGreaterEq, op == ast.BopGreater || op == ast.BopGreaterEq}
		return func(f *frame) value {
			a, b := left(f), right(f)
			return m.mark(newBoolean(holds[m.compare(a, b)+1]), site, a, b)
		}
	}
	return func(f *frame) value {
		a, b := left(f), right(f)
		return m.mark(newNumber(calculate(op, a.asNumber(), b.asNumber())), site, a, b)
	}
}

// maxBitwise bounds the operands of bitwise operators.
const maxBitwise = 1<<53 - 1

func calculate(op ast.BinaryOp, x, y float64) float64 {
	switch op {
	case ast.BopMinus:
		return x - y
	case ast.BopMult:
		return x * y
	case ast.BopDiv:
		if y == 0 {
			raise("Division by zero.")
		}
		return x / y
	}
	if max(x, y, -x, -y) > maxBitwise || y < 0 && (op == ast.BopShiftL || op == ast.BopShiftR) {
		fail("an operand of %s is out of range", op)
	}
	a, b := int64(x), int64(y)
	switch op {
	case ast.BopBitwiseAnd:
		return float64(a & b)
	case ast.BopBitwiseOr:
		return float64(a | b)
	case ast.BopBitwiseXor:
		return float64(a ^ b)
	case ast.BopShiftL:
		return float64(a << (b % 64))
	}
	return float64(a >> (b % 64))
}

func (c *compiler) compileUnary(n *ast.Unary, s *scope, isTail bool) code {
	m, operand, site := c.m, c.compileAt(n.Expr, s, isTail), c.locate(n.Loc())
	return func(f *frame) value {
		a := operand(f)
		switch n.Op {
		case ast.UopNot:
			return m.mark(newBoolean(!a.asBoolean()), site, a, value{})
		case ast.UopBitwiseNot:
			return m.mark(newNumber(float64(^int64(a.asNumber()))), site, a, value{})
		case ast.UopPlus:
			a.asNumber()
			return a
		}
		v := newNumber(-a.asNumber())
		if m.explaining && a.from != nil && a.from.kind == lang.StepLiteral {
			return derive(v, site.pos, step{kind: lang.StepLiteral})
		}
		return m.mark(v, site, a, value{})
	}
}

// add is the operator + at site. A sum of objects has the position of its last operand
// that has one.
func (m *Machine) add(a, b value, site *origin) value {
	var v value
	switch x := a.data.(type) {
	case *text:
		v.data = concatTexts(x, m.toText(b))
	case *object:
		if y, ok := b.data.(*object); ok {
			sum := m.extend(x, y)
			if m.explaining {
				return deriveFrom(value{data: sum}, site.pos, step{kind: lang.StepObject}, b, a)
			}
			sum.from = cmp.Or(b.from, a.from)
			return value{data: sum, from: sum.from}
		}
	case *array:
		if y, ok := b.data.(*array); ok {
			v = concatArrays(x.items, y.items)
		}
	case number:
		if is[number](b) {
			v = newNumber(a.num + b.num)
		}
	}
	if v.data == nil {
		y, ok := b.data.(*text)
		if !ok {
			failAddition(a, b)
		}
		v.data = concatTexts(m.toText(a), y)
	}
	return m.mark(v, site, a, b)
}

func failAddition(a, b value) {
	switch a.data.(type) {
	case number, *array, *object:
		failType(b, a.data)
	}
	raise("Unexpected type %s", a.data.typeName())
}

func (m *Machine) equal(a, b value) bool {
	switch x := a.data.(type) {
	case *text:
		y, ok := b.data.(*text)
		return ok && x.size() == y.size() && x.String() == y.String()
	case *array:
		y, ok := b.data.(*array)
		return ok && slices.EqualFunc(x.items, y.items, func(s, t *thunk) bool {
			m.descend()
			defer m.ascend()
			return m.equal(m.force(s), m.force(t))
		})
	case *object:
		y, ok := b.data.(*object)
		return ok && m.equalObjects(x, y)
	case *function:
		if is[*function](b) {
			raise("Cannot test equality of functions")
		}
		return false
	}
	return a.data == b.data && a.num == b.num
}

func (m *Machine) equalObjects(x, y *object) bool {
	left, right := x.listFields(false), y.listFields(false)
	return slices.EqualFunc(left, right, func(a, b fieldRef) bool { return a.name() == b.name() }) &&
		slices.EqualFunc(left, right, func(a, b fieldRef) bool {
			m.descend()
			defer m.ascend()
			return m.equal(m.readChecked(x, a), m.readChecked(y, b))
		})
}

// descend counts a level of a comparison, for which go-jsonnet takes no frame. A value
// that contains itself would overflow Go's stack.
func (m *Machine) descend() {
	if m.trimmed++; m.trimmed > maxTrimmed {
		m.checkLimits()
	}
}

func (m *Machine) ascend() { m.trimmed-- }

// compare returns -1, 0 or 1.
func (m *Machine) compare(a, b value) int {
	switch x := a.data.(type) {
	case *text:
		return cmp.Compare(x.String(), b.asString()) // UTF-8 sorts by code point
	case *array:
		return slices.CompareFunc(x.items, as[*array](b).items, func(s, t *thunk) int {
			m.descend()
			defer m.ascend()
			return m.compare(m.force(s), m.force(t))
		})
	}

	if !is[number](a) {
		raise("Unexpected type %s", a.data.typeName())
	}
	return cmp.Compare(a.num, b.asNumber())
}
