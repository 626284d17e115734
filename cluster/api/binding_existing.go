package api

// ExistingBinding makes a Service or an external host stand in for an instance of a
// ServiceClass. The consumer gets the same kind of binding, with credentials from a Secret.
type ExistingBinding struct {
	// Class is the ServiceClass that the target stands in for. It supplies the type of
	// the binding and its templates, but not its fixed entries or its uriSuffix, which
	// describe provisioned instances. Required.
	Class string `json:"class"`
	// Secret names the Secret with the credentials, in the namespace of the Dependency. It
	// need not exist yet: the consumer's pods wait for it.
	// If pods are running, an apply changes no workload until the Secret is complete, and
	// first applies a custom resource that names it, such as an ExternalSecret.
	Secret string `json:"secret,omitempty"`
	// Keys maps entries to the keys of the Secret that hold them. By default, username
	// and password come from the keys of the same names, unless entries has them.
	Keys map[string]string `json:"keys,omitempty"`
	// Entries holds the other entries, such as database. Each may refer to others as
	// ${NAME}. With keys, it must cover the fixed entries of the class.
	Entries map[string]string `json:"entries,omitempty"`
	// URISuffix follows the port in the entry uri, and may refer to entries. The default
	// is "/${database}" if there is such an entry.
	URISuffix string `json:"uriSuffix,omitempty"`
	// Operator is set by rendering if the class's operator creates the target and the Secret.
	Operator *OperatorInstance `json:"operator,omitempty"`
}

// ListVariables returns the content of Env, which is a pointer so that specs stay comparable.
func (s DependencySpec) ListVariables() map[string]string {
	if s.Env == nil {
		return nil
	}
	return *s.Env
}

// HasVariables reports whether the Dependency sets any environment variable.
func (s DependencySpec) HasVariables() bool { return len(s.ListVariables()) > 0 }

// HasBindingFiles reports whether the consumer's pods get a directory for the Dependency.
func (s DependencySpec) HasBindingFiles() bool { return s.NameClass() != "" }

// NameClass returns the ServiceClass that the Dependency asks for, or that its target
// stands in for. It is empty for any other.
func (s DependencySpec) NameClass() string {
	if s.Binding != nil {
		return s.Binding.Class
	}
	return s.Target.Class
}

// ListKeys maps the entries that come from the Secret to its keys, with the defaults.
func (b *ExistingBinding) ListKeys() map[string]string {
	if b == nil || b.Secret == "" {
		return nil
	}
	if len(b.Keys) > 0 {
		return b.Keys
	}

	keys := map[string]string{}
	for _, name := range []string{"username", "password"} {
		if _, isFixed := b.Entries[name]; !isFixed {
			keys[name] = name
		}
	}
	return keys
}
