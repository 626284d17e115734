package dataplane

import (
	"cmp"
	"errors"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/egress"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// protocolVersion covers the JSON form of the types in this file, which processes of
// different releases exchange. Raise it for a change that an older proxy must not
// ignore, such as a new restriction. A proxy of another version is ended, not drained.
const protocolVersion = 1

// Access is what the node's pods may resolve and reach outside the pod network.
type Access struct {
	Pods  map[netip.Addr]egress.Pod
	Views map[netip.Addr]dns.View
	// Services are all of the cluster's, whose names are no public hosts. They are
	// listed only if a pod may reach any public host.
	Services []dns.Service `json:",omitempty"`
}

// Backends are the Service ports that published ports may lead to.
type Backends struct {
	Ports []ServicePort
	// Silent are the pod ranges of nodes that have stopped answering.
	Silent []netip.Prefix
	// Lost are those of nodes that are gone, whose connections end.
	Lost []netip.Prefix `json:",omitempty"`
}

// ServicePort is a port of a Service, with its ready endpoints.
type ServicePort struct {
	Namespace, Service, Name string
	Number                   int32
	Protocol                 corev1.Protocol
	AppProtocol              string
	Endpoints                []netip.AddrPort
}

// Routes configure the HTTP ports.
type Routes struct {
	Ingresses []*networkingv1.Ingress
	// KeyPairs has the TLS Secrets by "namespace/name".
	KeyPairs map[string]KeyPair
	// Passwords has the data of the Secrets for basic authentication, by the same keys.
	Passwords map[string]map[string][]byte `json:",omitempty"`
	Trust     ingress.Trust                `json:",omitzero"`
	// Cordoned makes the health check fail.
	Cordoned bool
	// Fault, if set, is another reason to fail it.
	Fault string `json:",omitempty"`
}

// KeyPair is a certificate and its key, in PEM.
type KeyPair struct{ Certificate, Key []byte }

func (r *Routes) getSecret(namespace, name string) (*corev1.Secret, error) {
	key := namespace + "/" + name
	if data, ok := r.Passwords[key]; ok {
		return &corev1.Secret{Data: data}, nil
	}

	pair, ok := r.KeyPairs[key]
	if !ok {
		return nil, errors.New("no such Secret")
	}
	return &corev1.Secret{Data: map[string][]byte{corev1.TLSCertKey: pair.Certificate, corev1.TLSPrivateKeyKey: pair.Key}}, nil
}

// AddSecret adds a Secret that one of the Ingresses names.
func (r *Routes) AddSecret(secret *corev1.Secret) {
	key := secret.Namespace + "/" + secret.Name
	if certificate := secret.Data[corev1.TLSCertKey]; certificate != nil {
		r.KeyPairs[key] = KeyPair{Certificate: certificate, Key: secret.Data[corev1.TLSPrivateKeyKey]}
	}
	if secret.Type != corev1.SecretTypeTLS || secret.Data["auth"] != nil {
		r.Passwords[key] = secret.Data
	}
}

// Role is what a published port serves.
type Role string

// The roles of ports.
const (
	NodePort     Role = "NodePort"
	LoadBalancer Role = "LoadBalancer"
	HTTP         Role = "HTTP"
	HTTPS        Role = "HTTPS"
	Health       Role = "Health"
)

// Port identifies a published port.
type Port struct {
	Role Role
	// Backend is set for a NodePort or LoadBalancer.
	Backend  ingress.Backend
	Protocol corev1.Protocol
	Host     string
	// Number is the requested port, which may not be the one that is open.
	Number int32
}

// Range is the ports from First to Last.
type Range struct{ First, Last int32 }

type openPort struct {
	Port   Port
	Actual int32
}

type openRequest struct {
	Port     Port
	Numbers  []int32
	Reserved []Range
}

// state is all that the agent declares. A nil part is unknown or unchanged.
type state struct {
	Access     *Access   `json:",omitempty"`
	Backends   *Backends `json:",omitempty"`
	Routes     *Routes   `json:",omitempty"`
	APIAddress *string   `json:",omitempty"`
}

func (s *state) merge(newer state) {
	*s = state{cmp.Or(newer.Access, s.Access), cmp.Or(newer.Backends, s.Backends), cmp.Or(newer.Routes, s.Routes), cmp.Or(newer.APIAddress, s.APIAddress)}
}

type countRequest struct{ DependencyUID, Destination string }

// request is one call of the agent. Each field that is set asks for one thing.
type request struct {
	State state
	// Retain closes all other ports.
	Retain   *[]Port          `json:",omitempty"`
	Open     *openRequest     `json:",omitempty"`
	Count    *countRequest    `json:",omitempty"`
	Describe *network.Refusal `json:",omitempty"`

	ListPorts, ResolveDeclared, Poll, CollectTraffic, CollectRequests bool
}

type response struct {
	Error       string
	Ports       []openPort
	Refused     []dns.Refusal
	Collected   map[string]api.Traffic
	Requests    []api.RequestCount
	Traffic     api.Traffic
	Hosts       []egress.HostTraffic `json:",omitempty"`
	Description string
	// Backlog answers a Poll of writ-proxy.
	Backlog backlog
}

// backlog is what writ-proxy has to tell the agent.
type backlog struct {
	Reports []egress.Report
	Lookups []lookup
	Log     []string
}

type lookup struct {
	From    netip.Addr
	Service string
}

// processConfig is the argument of writ-proxy.
type processConfig struct {
	// Dir holds the sockets, and Pin the node's network namespace.
	Dir, Pin  string
	DNSServer netip.AddrPort
}

// greeting is the first message of writ-proxy on a connection.
type greeting struct {
	Version int
	Config  processConfig
	Retired bool
}

// snapshot is what a proxy hands to its successor, after its sockets: those of
// gatewaySockets, then those of Ports.
type snapshot struct {
	State   state
	Ports   []openPort
	Answers []egress.Answer
}
