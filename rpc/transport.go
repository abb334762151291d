package rpc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Transport carries calls to other peers. For Call, in is the request and out points to the reply.
// For Stream, both are channels, and Stream closes out.
type Transport interface {
	Call(ctx context.Context, to peer.ID, service, method string, in, out any) error
	Stream(ctx context.Context, to peer.ID, service, method string, in, out any) error
}

type libp2pTransport struct {
	host   host.Host
	client *rpc.Client
	slots  chan struct{} // semaphore for large incoming block frames
	reads  readStreams

	reports keptStream // of reportsProtocol
	pins    pinStreams
	buffers streamBuffers
}

// Serve serves this peer's services over libp2p and returns the transport to other peers.
// Non-members reach only the Joiner, and their input never reaches gorpc.
func Serve(h host.Host, services Services, roleOf func(peer.ID) Role) (Transport, error) {
	isMember := func(id peer.ID) bool { return roleOf(id) != Stranger }
	guarded := &guardedHost{Host: h, isMember: isMember, slots: map[peer.ID]chan struct{}{}, refused: services.Events.refused}
	options := []rpc.ServerOption{rpc.WithAuthorizeFunc(func(id peer.ID, service, method string) bool {
		return Allowed(roleOf(id), service, method)
	})}
	if services.Events.Serves != nil && services.Events.Served != nil {
		options = append(options, rpc.WithServerStatsHandler(statsHandler{services.Events}))
	}
	newJoinServer(services).register(h) // first, because callJoiner takes a peer with only gorpc for the first release
	server := rpc.NewServer(guarded, protocol.ID(api.RPCProtocol), options...)
	node := &nodeService{handler: services.Node}
	for name, object := range services.objects(node, roleOf) {
		if name == serviceJoiner || name == serviceReads {
			continue
		}
		if err := server.RegisterName(name, object); err != nil {
			return nil, fmt.Errorf("register rpc service %s: %w", name, err)
		}
	}
	(&blockServer{host: guarded, roleOf: roleOf, node: node, events: services.Events}).register()
	h.SetStreamHandler(api.ReadsProtocol, readsServer{service: &readsService{handler: services.Reads}, roleOf: roleOf, events: services.Events}.serve)
	h.SetStreamHandler(reportsProtocol, reportsServer{host: guarded, service: &monitorService{handler: services.Monitor}, events: services.Events}.serve)
	h.SetStreamHandler(pinsProtocol, pinsServer{host: guarded, service: &clusterService{handler: services.Cluster, tracing: services.Tracing},
		roleOf: roleOf, events: services.Events}.serve)
	return NewTransport(h), nil
}

// NewTransport returns a client-only libp2p transport.
func NewTransport(h host.Host) Transport {
	client := rpc.NewClient(&guardedHost{Host: h}, protocol.ID(api.RPCProtocol))
	return &libp2pTransport{host: h, client: client, slots: make(chan struct{}, maxLargeMessages)}
}

func (t *libp2pTransport) Call(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	if service == serviceJoiner {
		return t.callJoiner(ctx, to, method, in, out)
	}
	if report, ok := in.(api.PeerReport); ok && service == serviceMonitor {
		return t.callReport(ctx, to, report, out.(*Reply[api.Digest]))
	}
	if request, ok := in.(api.PinRequest); ok && service == serviceCluster && method == "Pin" {
		return t.callPin(ctx, to, request, out.(*Reply[api.PinResult]))
	}
	if service == serviceReads {
		return t.callReads(ctx, to, method, in.(uint64), out.(*Reply[uint64]))
	}
	return wireError(to, t.client.CallContext(ctx, to, service, method, in, out))
}

func (t *libp2pTransport) Stream(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	if batches, ok := in.(chan api.BlockBatch); ok {
		return t.putBlocks(ctx, to, batches, out.(chan Reply[uint64]))
	}
	if replies, ok := out.(chan Frame[api.Block]); ok {
		return t.getBlocks(ctx, to, in.(chan []api.Cid), replies)
	}
	return wireError(to, t.client.Stream(context.WithValue(ctx, streamingKey{}, true), to, service, method, in, out))
}

// serves reports whether a peer is known to have a protocol.
func (t *libp2pTransport) serves(id peer.ID, p protocol.ID) bool {
	known, _ := t.host.Peerstore().FirstSupportedProtocol(id, p)
	return known != ""
}

// wireError assigns an API error code to a transport error.
func wireError(to peer.ID, err error) error {
	switch {
	case err == nil:
		return nil
	case rpc.IsAuthorizationError(err):
		return notMember(to)
	case isUnknownMethod(err):
		return api.Errorf(api.CodeUnsupported, "peer %s: %w", to, errUnknownMethod)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return api.Errorf(api.CodeUnavailable, "peer %s did not answer in time: %w", to, err)
	}
	return api.Errorf(api.CodeUnavailable, "peer %s cannot be reached: %w", to, dialError{err})
}

// dialError formats libp2p's multi-line dial error on one line, without its repeated prefix.
type dialError struct{ error }

func (a dialError) Unwrap() error { return a.error }

func (a dialError) Error() string {
	text := a.error.Error()
	_, list, several := strings.Cut(text, "\n  * [")
	if !several {
		return text
	}
	list = strings.ReplaceAll(list, "\n  * [", "; ")
	list = strings.ReplaceAll(list, "\n    ", "; ") // the count of omitted addresses
	list = strings.ReplaceAll(list, "] ", ": ")
	return strings.ReplaceAll(list, "dial backoff", "a recent dial failed")
}

func notMember(to peer.ID) error {
	return api.Errorf(api.CodeForbidden,
		"peer %s does not accept this peer as a member of its cluster; join it with 'cluster-service join TOKEN'", to)
}

// isUnknownMethod matches by text, because gorpc has no error code for an unknown method.
func isUnknownMethod(err error) bool {
	text := fmt.Sprint(err)
	return rpc.IsServerError(err) && strings.HasPrefix(text, "rpc: can't find")
}

// objects returns the service implementations by wire name.
func (s Services) objects(node *nodeService, roleOf func(peer.ID) Role) map[string]any {
	return map[string]any{
		serviceCluster:    &clusterService{handler: s.Cluster, joiner: s.Joiner, tracing: s.Tracing},
		serviceJoiner:     &joinerService{joiner: s.Joiner},
		serviceTracker:    &trackerService{handler: s.Tracker},
		serviceMonitor:    &monitorService{handler: s.Monitor},
		serviceNode:       node,
		serviceTracing:    &tracingService{handler: s.Tracing},
		serviceFollows:    &followsService{handler: s.Follows},
		serviceWorkers:    &workersService{list: s.Workers},
		serviceDisks:      &disksService{control: s.Disks},
		serviceFetches:    &fetchesService{receiver: s.Receiver, state: s.FetchState, locate: s.Locate},
		serviceDebug:      &debugService{files: s.Debug},
		serviceOperations: &operationsService{registry: s.Operations, roleOf: roleOf, tracing: s.Tracing},
		serviceReuse:      &reuseService{handler: s.Reuse, scopes: &node.scopes},
		serviceRelay:      &relayService{handler: s.Relay},
		serviceReads:      &readsService{handler: s.Reads},
	}
}

// callTimeout bounds a call without a deadline.
const callTimeout = 30 * time.Second
