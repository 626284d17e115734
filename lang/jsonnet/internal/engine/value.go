package engine

import (
	"math"
	"slices"
)

// value is a Jsonnet value. The zero value is none: an omitted argument.
type value struct {
	data data
	// num is a number, or 1 for true.
	num float64
	// from is where the value was made. It is nil if that is unknown.
	from *origin
}

// data is null, boolean, number, *text, *array, *object or *function.
type data interface{ typeName() *text }

type (
	null    struct{}
	boolean struct{}
	number  struct{}
)

var (
	nullName     = newCountedText("null")
	booleanName  = newCountedText("boolean")
	numberName   = newCountedText("number")
	stringName   = newCountedText("string")
	arrayName    = newCountedText("array")
	objectName   = newCountedText("object")
	functionName = newCountedText("function")
)

func (null) typeName() *text      { return nullName }
func (boolean) typeName() *text   { return booleanName }
func (number) typeName() *text    { return numberName }
func (*text) typeName() *text     { return stringName }
func (*array) typeName() *text    { return arrayName }
func (*object) typeName() *text   { return objectName }
func (*function) typeName() *text { return functionName }

func newBoolean(b bool) value {
	if b {
		return value{data: boolean{}, num: 1}
	}
	return value{data: boolean{}}
}

func newNumber(x float64) value {
	if math.IsNaN(x) {
		raise("Not a number")
	}
	if math.IsInf(x, 0) {
		raise("Overflow")
	}
	return value{data: number{}, num: x}
}

func newInteger(i int) value { return value{data: number{}, num: float64(i)} }

// as returns the data of v, and fails if it has another type.
func as[T data](v value) T {
	x, ok := v.data.(T)
	if !ok {
		failType(v, x)
	}
	return x
}

func is[T data](v value) bool {
	_, ok := v.data.(T)
	return ok
}

func failType(got value, want data) {
	raise("Unexpected type %s, expected %s", got.data.typeName(), want.typeName())
}

func (v value) asBoolean() bool {
	if _, ok := v.data.(boolean); !ok {
		failType(v, boolean{})
	}
	return v.num != 0
}

func (v value) asNumber() float64 {
	if _, ok := v.data.(number); !ok {
		failType(v, number{})
	}
	return v.num
}

// asInteger accepts the range of int32, as go-jsonnet does.
func (v value) asInteger() int {
	x := v.asNumber()
	if !isInteger(x) {
		fail("expected an integer, got %v", x)
	}
	return int(x)
}

func isInteger(x float64) bool { return x == math.Trunc(x) && x >= math.MinInt32 && x <= math.MaxInt32 }

func (v value) asString() string { return as[*text](v).String() }

// code is a compiled expression.
type code func(*frame) value

// thunk is a value that is computed on first use. code is nil from then on.
type thunk struct {
	value value
	code  code
	frame *frame
}

func (m *Machine) force(t *thunk) value {
	if t.code != nil {
		m.compute(t)
	}
	return t.value
}

func (m *Machine) compute(t *thunk) {
	m.enter()
	v := t.code(t.frame)
	m.depth--
	if m.debugging != nil {
		remember(m.debugging, t)
	}
	*t = thunk{value: v}
}

// array is immutable, except that the spare capacity of items may be claimed once.
type array struct{ items []*thunk }

func newArray(items []*thunk) value { return value{data: &array{items}} }

// makeArray returns an array of n values that are known at once.
func makeArray(n int, item func(i int) value) value {
	thunks, items := make([]thunk, n), make([]*thunk, n)
	for i := range thunks {
		thunks[i].value, items[i] = item(i), &thunks[i]
	}
	return newArray(items)
}

// concatArrays appends in place if no other array has done so before. That makes a fold
// with "acc + [x]" linear.
func concatArrays(a, b []*thunk) value {
	if len(a) < cap(a) && a[:len(a)+1][len(a)] != nil {
		a = slices.Clip(a)
	}
	return newArray(append(a, b...))
}

// frame holds the variables of one evaluation of a file, a function or a field.
type frame struct {
	// slots are the parameters and all locals outside of nested functions and objects.
	slots []*thunk
	closure
	// isTrimmable means that the call is tailstrict.
	isTrimmable bool
}

// closure is what a function or an object takes from its surroundings. It has only the
// variables that it uses, so that it keeps no other value alive.
type closure struct {
	captured []*thunk
	self     *object
	// layer is the layer of self that the code is in.
	layer *layer
	// call is the enclosing call, when explaining.
	call *callSite
}

// newFrame allocates a small frame together with its slots.
func newFrame(size int) *frame {
	switch {
	case size == 0:
		return &frame{}
	case size <= 2:
		f := new(struct {
			frame
			room [2]*thunk
		})
		f.slots = f.room[:size]
		return &f.frame
	case size <= 6:
		f := new(struct {
			frame
			room [6]*thunk
		})
		f.slots = f.room[:size]
		return &f.frame
	}
	return &frame{slots: make([]*thunk, size)}
}
