package nodeagent

import "github.com/writ-dev/writ/nodeagent/runtime"

// describeRuntime returns the Node's containerRuntimeVersion.
func describeRuntime(r runtime.Runtime) string {
	if durable, ok := r.(runtime.Durable); ok {
		return durable.Version()
	}
	return "writ-sandbox://" + version()
}
