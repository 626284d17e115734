package api

// MetricsReport is what an agent measures for the servers' history. It names objects
// by UID only: the server finds their labels itself.
type MetricsReport struct {
	Containers []ContainerUsage `json:"containers"`
	// Disk holds images and logs, and VolumeDisk the persistent volumes.
	Disk       DiskSpace `json:"disk"`
	VolumeDisk DiskSpace `json:"volumeDisk"`
	// Dependencies is as in AccessReport.
	Dependencies map[string]Traffic `json:"dependencies"`
	// Requests are counted since the agent started.
	Requests []RequestCount `json:"requests"`
	// Error says what could not be measured.
	Error string `json:"error,omitempty"`
}

// ContainerUsage is what one run of a container has used.
type ContainerUsage struct {
	PodUID      string  `json:"podUID"`
	Name        string  `json:"name"`
	CPUSeconds  float64 `json:"cpuSeconds"`
	MemoryBytes int64   `json:"memoryBytes"`
}

// RequestRoute is an Ingress and one of its backends.
type RequestRoute struct {
	IngressUID string `json:"ingressUID"`
	Service    string `json:"service"`
}

// RequestCount counts the requests of a route.
type RequestCount struct {
	RequestRoute
	// Responses are by status class, from 1xx to 5xx.
	Responses [5]uint64 `json:"responses"`
	// Seconds is the total time until the responses began.
	Seconds float64 `json:"seconds"`
}

// Add returns the sum of two counts of one route.
func (c RequestCount) Add(other RequestCount) RequestCount {
	for i, n := range other.Responses {
		c.Responses[i] += n
	}
	c.RequestRoute, c.Seconds = other.RequestRoute, c.Seconds+other.Seconds
	return c
}
