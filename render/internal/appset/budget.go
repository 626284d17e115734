package appset

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"

	"github.com/writ-dev/writ/lang"
)

// Work is counted rather than timed, so that a result is the same on every machine.
// One unit is about one byte that is read or written.
const (
	maxWork  = 256 << 20
	nodeCost = 32  // of a value inside another
	stepCost = 128 // of a step of a template
)

const errTooMuchWork unsupportedError = "its generators and templates exceed the limit on work"

// chargeFunction is the template function that every printed value passes through.
const chargeFunction = "_charge"

// budget is the work that one set may still do.
type budget struct{ left int }

func (b *budget) charge(cost int) error {
	if cost > b.left {
		b.left = 0
		return errTooMuchWork
	}
	b.left -= cost
	return nil
}

func (b *budget) chargeValue(value any) error { return b.chargeNested(reflect.ValueOf(value), 0) }

// chargeNested charges for the size of a value. It fails for one that contains itself.
func (b *budget) chargeNested(v reflect.Value, depth int) error {
	if depth > lang.MaxDepth {
		return b.charge(maxWork + 1)
	}
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}

	switch v.Kind() {
	case reflect.String:
		return b.charge(nodeCost + v.Len())
	case reflect.Map, reflect.Slice:
		for key, item := range v.Seq2() {
			if key.Kind() == reflect.String {
				b.left -= key.Len()
			}
			if err := b.chargeNested(item, depth+1); err != nil {
				return err
			}
		}
	}
	return b.charge(nodeCost)
}

// meterFunctions makes functions charge for their arguments and results.
func (b *budget) meterFunctions(functions template.FuncMap) template.FuncMap {
	functions[chargeFunction] = func(value any) any { return value }
	for name, function := range functions {
		f := reflect.ValueOf(function)
		functions[name] = reflect.MakeFunc(f.Type(), func(args []reflect.Value) []reflect.Value {
			results, err := b.callFunction(name, f, args)
			if err != nil {
				panic(err) // text/template returns it, and most functions have no error result
			}
			return results
		}).Interface()
	}
	return functions
}

func (b *budget) callFunction(name string, f reflect.Value, args []reflect.Value) ([]reflect.Value, error) {
	sizes := make([]float64, len(args))
	for i, arg := range args {
		before := b.left
		if err := b.chargeNested(arg, 0); err != nil {
			return nil, err
		}
		sizes[i] = float64(before - b.left - nodeCost)
	}
	if err := b.charge(int(min(stepCost+estimateWork(name, args, sizes), maxWork+1))); err != nil {
		return nil, err
	}

	call := f.Call
	if f.Type().IsVariadic() {
		call = f.CallSlice
	}
	results := call(args)
	return results, b.chargeNested(results[0], 0)
}

// wideVerb matches a verb of printf that may pad to fmt's limit, maxPadding.
var wideVerb = regexp.MustCompile(`%[^a-zA-Z%]*(\*|\d{3})`)

const maxPadding = 1e7

// estimateWork bounds the work of the functions for which it is not linear in the sizes
// of the arguments.
func estimateWork(name string, args []reflect.Value, sizes []float64) float64 {
	switch name {
	case "repeat":
		return sumMagnitudes(args[0]) * sizes[1]
	case "indent", "nindent":
		return sumMagnitudes(args[0]) * float64(1+strings.Count(args[1].String(), "\n"))
	case "until", "untilStep", "seq":
		return nodeCost * sumMagnitudes(args...)
	case "replace", "wrapWith":
		return sizes[1] * sizes[2]
	case "join", "without", "mustWithout":
		return sizes[0] * sizes[1] / nodeCost
	case "uniq", "mustUniq":
		return sizes[0] * sizes[0] / stepCost
	case "split", "splitn", "splitList", "fromJson", "mustFromJson", "fromYaml", "fromYamlArray":
		return nodeCost * sizes[len(sizes)-1]
	case "printf":
		format := args[0].String()
		padding := maxPadding * float64(len(wideVerb.FindAllString(format, -1))) / nodeCost
		return sizes[1] * (padding + float64(strings.Count(format, "%")))
	}

	isRegexp := strings.HasPrefix(name, "regex") || strings.HasPrefix(name, "mustRegex")
	if isRegexp && len(args) > 2 {
		return sizes[1] * (sizes[0] + sizes[2])
	} else if isRegexp && len(args) > 1 {
		return sizes[1] * sizes[0]
	}
	return 0
}

// sumMagnitudes takes integers and slices of them.
func sumMagnitudes(values ...reflect.Value) (sum float64) {
	for _, v := range values {
		if v.CanInt() {
			sum += max(float64(v.Int()), -float64(v.Int()))
			continue
		}
		for i := range v.Len() {
			sum += sumMagnitudes(v.Index(i))
		}
	}
	return sum
}

// meterNodes makes each step of a template write an empty text, for which meteredWriter
// charges. text/template has no other way to stop a loop that prints nothing.
func meterNodes(list *parse.ListNode) {
	if list == nil {
		return
	}

	for _, node := range list.Nodes {
		switch node := node.(type) {
		case *parse.IfNode:
			meterBranch(node.BranchNode)
		case *parse.RangeNode:
			meterBranch(node.BranchNode)
		case *parse.WithNode:
			meterBranch(node.BranchNode)
		case *parse.ActionNode:
			if len(node.Pipe.Decl) == 0 {
				call := &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{parse.NewIdentifier(chargeFunction)}}
				node.Pipe.Cmds = append(node.Pipe.Cmds, call)
			}
		}
	}

	steps := slices.Repeat([]parse.Node{&parse.TextNode{NodeType: parse.NodeText}}, 1+len(list.Nodes))
	list.Nodes = append(steps, list.Nodes...)
}

func meterBranch(branch parse.BranchNode) {
	meterNodes(branch.List)
	meterNodes(branch.ElseList)
}

// meteredWriter collects the output of a template.
type meteredWriter struct {
	budget *budget
	text   strings.Builder
}

func (w *meteredWriter) Write(data []byte) (int, error) {
	if err := w.budget.charge(stepCost + len(data)); err != nil {
		return 0, err
	}
	if w.text.Len()+len(data) > lang.MaxFileSize {
		return 0, errTooMuchWork
	}
	return w.text.Write(data)
}
