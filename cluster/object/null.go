package object

// DropNulls removes null fields from a decoded value, in place:
// in Kubernetes null means absent.
func DropNulls(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, e := range v {
			if e == nil {
				delete(v, name)
			} else {
				v[name] = DropNulls(e)
			}
		}
	case []any:
		for i := range v {
			v[i] = DropNulls(v[i])
		}
	}
	return v
}
