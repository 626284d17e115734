package engine

import "math"

func listMathBuiltins() map[string]builtinFunc {
	all := map[string]builtinFunc{}
	for name, f := range map[string]func(float64) float64{
		"ceil": math.Ceil, "floor": math.Floor, "round": math.Round, "sqrt": math.Sqrt, "log": math.Log,
		"sin": math.Sin, "cos": math.Cos, "tan": math.Tan, "asin": math.Asin, "acos": math.Acos, "atan": math.Atan,
		"mantissa": func(x float64) float64 { fraction, _ := math.Frexp(x); return fraction },
		"exponent": func(x float64) float64 { _, exponent := math.Frexp(x); return float64(exponent) },
	} {
		all[name+"(x)"] = func(_ *Machine, a []value, _ *callSite) value { return newNumber(f(a[0].asNumber())) }
	}
	// Some versions of math.Exp return 0 for a large argument, where go-jsonnet fails.
	all["exp(x)"] = func(_ *Machine, a []value, _ *callSite) value {
		if a[0].asNumber() > 710 {
			return newNumber(math.Inf(1))
		}
		return newNumber(math.Exp(a[0].num))
	}
	for signature, f := range map[string]func(x, y float64) float64{
		"hypot(x,y)": math.Hypot, "atan2(y,x)": math.Atan2, "pow(x,n)": math.Pow, "modulo(x,y)": math.Mod,
	} {
		all[signature] = func(_ *Machine, a []value, _ *callSite) value { return newNumber(f(a[0].asNumber(), a[1].asNumber())) }
	}
	for name, f := range map[string]func(float64) bool{
		"isEven":    func(x float64) bool { return math.Mod(math.Trunc(x), 2) == 0 },
		"isOdd":     func(x float64) bool { return math.Mod(math.Trunc(x), 2) != 0 },
		"isInteger": func(x float64) bool { return x == math.Trunc(x) },
		"isDecimal": func(x float64) bool { return x != math.Trunc(x) },
	} {
		all[name+"(x)"] = func(_ *Machine, a []value, _ *callSite) value { return newBoolean(f(a[0].asNumber())) }
	}
	return all
}
