package dataplane

import (
	"errors"
	"reflect"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// transport takes requests to the data plane.
type transport interface {
	// call returns the response of the current plane, then those of retired ones.
	// declared is the whole state, for a plane that has to be started again.
	call(q request, declared state) ([]response, error)
	// close leaves the plane running if keep is set and it can outlive the agent.
	close(keep bool)
}

// Client is the agent's handle on the data plane. A call returns when it has taken
// effect. It is safe for concurrent use.
type Client struct {
	o         Options
	transport transport

	mu sync.Mutex // serializes calls and guards what follows
	// declared is the latest state, and applied what is known to be in effect.
	declared, applied state
}

type inProcess struct{ plane *plane }

func (t inProcess) call(q request, _ state) ([]response, error) {
	return []response{t.plane.handle(q)}, nil
}

func (t inProcess) close(bool) { t.plane.close() }

// Start runs the data plane in this process.
func Start(o Options) (*Client, error) {
	p := newPlane(o)
	if err := p.listenOnGateway(); err != nil {
		p.close()
		return nil, err
	}
	return &Client{o: o, transport: inProcess{p}}, nil
}

// Close ends the data plane, unless it is a process of its own and keep is set.
func (c *Client) Close(keep bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.transport.close(keep)
}

// call sends a request, without the parts of its state that are in effect.
func (c *Client) call(q request) ([]response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.declared.merge(q.State)
	q.State.Access = omitApplied(q.State.Access, c.applied.Access)
	q.State.Backends = omitApplied(q.State.Backends, c.applied.Backends)
	q.State.Routes = omitApplied(q.State.Routes, c.applied.Routes)
	responses, err := c.transport.call(q, c.declared)
	for _, r := range responses {
		if r.Error != "" {
			err = errors.Join(err, errors.New(r.Error))
		}
	}
	if err == nil {
		c.applied.merge(q.State)
	} else if q.State != (state{}) {
		c.applied = state{}
	}
	return responses, err
}

func omitApplied[T any](part, applied *T) *T {
	if reflect.DeepEqual(part, applied) {
		return nil
	}
	return part
}

// Program replaces what pods may reach and where published ports lead. Connections
// to external hosts that are no longer granted end. The arguments must not change later.
func (c *Client) Program(access Access, backends Backends, apiAddress string) error {
	_, err := c.call(request{State: state{Access: &access, Backends: &backends, APIAddress: &apiAddress}})
	return err
}

// Publish replaces the routes and closes all ports but the given ones. It returns
// the actual numbers of those that are open. Nil routes are left as they are.
func (c *Client) Publish(routes *Routes, keep []Port) (map[Port]int32, error) {
	keep = append([]Port{}, keep...) // JSON's null would mean no request
	return c.callForPorts(request{State: state{Routes: routes}, Retain: &keep})
}

// Open publishes a port at the first of some numbers that is available and not
// reserved, and returns it. The number 0 means any port.
func (c *Client) Open(port Port, numbers []int32, reserved []Range) (int32, error) {
	open, err := c.callForPorts(request{Open: &openRequest{port, numbers, reserved}})
	return open[port], err
}

// IsPublishing reports whether any port is open.
func (c *Client) IsPublishing() bool {
	open, _ := c.callForPorts(request{ListPorts: true}) // a plane that fails publishes nothing
	return len(open) > 0
}

func (c *Client) callForPorts(q request) (map[Port]int32, error) {
	responses, err := c.call(q)
	if err != nil {
		return nil, err
	}
	open := map[Port]int32{}
	for _, p := range responses[0].Ports {
		open[p.Port] = p.Actual
	}
	return open, nil
}

// ResolveDeclared starts egress.Gateway.ResolveDeclared.
func (c *Client) ResolveDeclared() error {
	_, err := c.call(request{ResolveDeclared: true})
	return err
}

// Poll returns the names that were refused since the last call, delivers pending
// reports, and updates the API's address. It restarts a proxy that has died, so call
// it a few times a second.
func (c *Client) Poll(apiAddress string) (refused []dns.Refusal, err error) {
	responses, err := c.call(request{Poll: true, State: state{APIAddress: &apiAddress}})
	for _, r := range responses {
		refused = append(refused, r.Refused...)
		for _, report := range r.Backlog.Reports {
			c.o.Report(report)
		}
		for _, l := range r.Backlog.Lookups {
			c.o.Resolved(l.From, l.Service)
		}
		for _, line := range r.Backlog.Log {
			c.o.Logger.Warn("writ-proxy reports", "record", line)
		}
	}
	return refused, err
}

// query is call for what only informs, so that a failure is logged.
func (c *Client) query(q request) []response {
	responses, err := c.call(q)
	if err != nil {
		c.o.Logger.Warn("query the data plane", "error", err.Error())
	}
	return responses
}

// CollectTraffic is egress.Gateway.CollectTraffic.
func (c *Client) CollectTraffic() map[string]api.Traffic {
	added := map[string]api.Traffic{}
	for _, r := range c.query(request{CollectTraffic: true}) {
		for uid, traffic := range r.Collected {
			added[uid] = added[uid].Add(traffic)
		}
	}
	return added
}

// CollectRequests is ingress.Proxy.CollectRequests.
func (c *Client) CollectRequests() (added []api.RequestCount) {
	for _, r := range c.query(request{CollectRequests: true}) {
		added = append(added, r.Requests...)
	}
	return added
}

// Traffic is egress.Gateway.Traffic, with the result of ListHosts by target.
func (c *Client) Traffic(dependencyUID, destination string) (total api.Traffic, hosts map[string]api.Traffic) {
	hosts = map[string]api.Traffic{}
	for _, r := range c.query(request{Count: &countRequest{dependencyUID, destination}}) {
		total = total.Add(r.Traffic)
		for _, h := range r.Hosts {
			hosts[h.Target] = hosts[h.Target].Add(api.Traffic{Connections: h.Connections, Bytes: h.Bytes})
		}
	}
	return total, hosts
}

// Describe names the destination of refused packets as a Dependency would declare it.
func (c *Client) Describe(r network.Refusal) string {
	if responses := c.query(request{Describe: &r}); len(responses) > 0 {
		return responses[0].Description
	}
	return api.FormatDestination(r.To.String(), int32(r.Port), r.Proto.String())
}
