package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	goruntime "runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Heartbeat: the lease is renewed often, because it also carries the applied revision.
const (
	leaseNamespace = "kube-node-lease"
	leaseRenewal   = 2 * time.Second
	leaseSeconds   = 40
)

// lastWords bounds what an agent that ends still writes.
const lastWords = time.Second

// node keeps the Node object and its Lease.
type node struct {
	// allocatable is set by register.
	allocatable atomic.Pointer[corev1.ResourceList]
	// registered is the Node as register left it.
	registered atomic.Pointer[corev1.Node]
	// latest is the Node as last read, at most a heartbeat ago.
	latest atomic.Pointer[corev1.Node]
	// applied goes into the Lease, and renewNow asks for an early heartbeat.
	applied  atomic.Uint64
	renewNow signal
	// conditions are written with the next heartbeat.
	conditions conditionSet
	// reservedMemory is the capacity that is not allocatable, in bytes.
	reservedMemory int64
	// externalIP is where clients reach published ports, unless that is the node's address.
	// The publisher sets it before register.
	externalIP string

	tunnel netip.AddrPort
	o      Options
	logs   net.Addr
	log    *slog.Logger
}

// address is where the server reaches this agent.
func (n *node) address() string {
	host, _, err := net.SplitHostPort(n.logs.String())
	if err != nil {
		return ""
	}
	return host
}

func (n *node) listAddresses() []corev1.NodeAddress {
	addresses := []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: n.address()}}
	if n.externalIP != "" {
		addresses = append(addresses, corev1.NodeAddress{Type: corev1.NodeExternalIP, Address: n.externalIP})
	}
	return append(addresses, corev1.NodeAddress{Type: corev1.NodeHostName, Address: n.o.Name})
}

// register creates or updates the Node, and tries until it is there.
func (n *node) register(ctx context.Context) error {
	pause := sleep.NewBackoff(minPause, maxPause)
	for {
		err := n.put(ctx)
		if err == nil {
			err = n.renew(ctx)
		}
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case apierrors.IsConflict(err): // the node controller has removed a taint
			continue
		case apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsInvalid(err):
			return fmt.Errorf("register node: %w", err)
		}
		n.log.Warn("register node", "error", err.Error())
		pause.Wait(ctx)
	}
}

func (n *node) put(ctx context.Context) error {
	want, err := n.object()
	if err != nil {
		return err
	}
	n.annotateTunnel(want)
	n.conditions.applyTo(&want.Status)
	o, err := api.Encode(api.Node, want)
	if err != nil {
		return err
	}
	stored, err := n.o.Client.Create(ctx, o)
	if apierrors.IsAlreadyExists(err) {
		// An earlier agent of this name has been here: only status, tunnel and missing labels are new.
		stored, err = n.replaceStatus(ctx, want.Status)
	}
	if err != nil {
		return err
	}
	live, err := api.Decode[corev1.Node](stored)
	if err != nil {
		return err
	}
	n.registered.Store(live)
	n.latest.Store(live)
	maps.Copy(want.Labels, live.Labels)
	if readPeer(live).Endpoint == n.tunnel && len(want.Labels) == len(live.Labels) {
		return nil
	}
	live = live.DeepCopy()
	live.Labels = want.Labels
	n.annotateTunnel(live)
	if o, err = api.Encode(api.Node, live); err == nil {
		_, err = n.o.Client.Update(ctx, o)
	}
	return err
}

// refresh reads the Node.
func (n *node) refresh(ctx context.Context) (*corev1.Node, error) {
	live, err := get[corev1.Node](ctx, n.o.Client, api.Node.Key("", n.o.Name))
	if err == nil {
		n.latest.Store(live)
	}
	return live, err
}

// replaceStatus writes a status together with the Node's current metadata.
func (n *node) replaceStatus(ctx context.Context, status corev1.NodeStatus) (object.Object, error) {
	live, err := n.refresh(ctx)
	if err != nil {
		return object.Object{}, err
	}
	live = live.DeepCopy()
	live.Status = status
	o, err := api.Encode(api.Node, live)
	if err != nil {
		return o, err
	}
	return n.o.Client.UpdateStatus(ctx, o)
}

func (n *node) annotateTunnel(node *corev1.Node) {
	endpoint, _ := n.tunnel.MarshalText() // empty without a tunnel
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, api.AnnotationTunnel, string(endpoint))
}

// object is the Node as this agent sees it.
func (n *node) object() (*corev1.Node, error) {
	_, port, err := net.SplitHostPort(n.logs.String())
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		return nil, err
	}
	machine, err := inspect()
	if err != nil {
		return nil, fmt.Errorf("inspect machine: %w", err)
	}
	now := metav1.Now()
	resources := corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewQuantity(int64(goruntime.NumCPU()), resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(machine.memory, resource.BinarySI),
		corev1.ResourcePods:   *resource.NewQuantity(int64(n.o.MaxPods), resource.DecimalSI),
	}
	allocatable := resources.DeepCopy()
	allocatable[corev1.ResourceMemory] = *resource.NewQuantity(max(0, machine.memory-n.reservedMemory), resource.BinarySI)
	n.allocatable.Store(new(allocatable.DeepCopy()))
	if _, ok := n.o.Runtime.(runtime.Durable); ok {
		allocatable = mergeResources(allocatable, reclaimOffer{}.listResources())
	}
	return &corev1.Node{
		Name: n.o.Name, Labels: map[string]string{
			corev1.LabelHostname: n.o.Name, corev1.LabelOSStable: goruntime.GOOS, corev1.LabelArchStable: goruntime.GOARCH,
			"beta.kubernetes.io/os": goruntime.GOOS, "beta.kubernetes.io/arch": goruntime.GOARCH,
		},
		Status: corev1.NodeStatus{
			Capacity: resources, Allocatable: allocatable,
			Addresses:        n.listAddresses(),
			DeclaredFeatures: api.DeclareProtocol(),
			DaemonEndpoints:  corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: int32(number)}},
			Conditions: []corev1.NodeCondition{{
				Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "AgentReady",
				Message: "the node agent is ready", LastHeartbeatTime: now, LastTransitionTime: now,
			}},
			NodeInfo: corev1.NodeSystemInfo{
				OperatingSystem: goruntime.GOOS, Architecture: goruntime.GOARCH,
				KernelVersion: machine.kernel, MachineID: "", KubeletVersion: version(),
				ContainerRuntimeVersion: describeRuntime(n.o.Runtime),
			},
		},
	}, nil
}

// version is the module's.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}

// heartbeat renews the lease until ctx ends. Should the cluster have declared
// the node lost, or lost it, the status says that it is there again.
func (n *node) heartbeat(ctx context.Context) error {
	tick := time.NewTicker(leaseRenewal)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.renewNow:
		case <-ctx.Done():
			if !n.o.KeepPods {
				n.leave(ctx)
			}
			return ctx.Err()
		}
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		if err := errors.Join(n.renew(attempt), n.revive(attempt)); err != nil && ctx.Err() == nil {
			n.log.Warn("renew node lease", "error", err.Error())
		}
		cancel()
	}
}

// leave says that the agent ends, so that nothing more is sent here. It does
// not hold the end up: without it, the cluster notices the silence.
func (n *node) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastWords)
	defer cancel()
	live, err := get[corev1.Node](ctx, n.o.Client, object.Key{Kind: api.Node.Kind, Name: n.o.Name})
	if err != nil {
		return
	}
	next := live.DeepCopy()
	n.conditions.remove(affinity.NodeShuttingDown) // Ready says it from now on
	n.conditions.applyTo(&next.Status)
	for i := range next.Status.Conditions {
		if c := &next.Status.Conditions[i]; c.Type == corev1.NodeReady {
			c.Status, c.Reason, c.Message = corev1.ConditionFalse, "AgentStopped", "the node agent and its pods have stopped"
			c.LastHeartbeatTime, c.LastTransitionTime = metav1.Now(), metav1.Now()
		}
	}
	o, err := api.Encode(api.Node, next)
	if err == nil {
		_, err = n.o.Client.UpdateStatus(ctx, o)
	}
	if err != nil {
		n.log.Debug("report node shutdown", "error", err.Error())
	}
}

func (n *node) renew(ctx context.Context) error {
	seconds, now := int32(leaseSeconds), metav1.NowMicro()
	lease := &coordinationv1.Lease{
		Namespace: leaseNamespace, Name: n.o.Name, Annotations: map[string]string{
			api.AnnotationApplied: strconv.FormatUint(n.applied.Load(), 10),
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: &n.o.Name, LeaseDurationSeconds: &seconds, RenewTime: &now},
	}
	o, err := api.Encode(api.Lease, lease)
	if err != nil {
		return err
	}
	_, err = n.o.Client.Update(ctx, o)
	if apierrors.IsNotFound(err) {
		_, err = n.o.Client.Create(ctx, o)
	}
	return err
}

// revive writes the status again if the Node is gone, not ready or out of date.
func (n *node) revive(ctx context.Context) error {
	live, err := n.refresh(ctx)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	if err == nil && affinity.IsReady(live) && readPeer(live).Endpoint == n.tunnel {
		return n.syncConditions(ctx)
	}
	return n.put(ctx)
}

// machine is what a node reports of the computer it is.
type machine struct {
	// memory is in bytes.
	memory int64
	kernel string
}
