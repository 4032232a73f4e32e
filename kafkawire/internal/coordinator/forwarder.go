package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// Cluster is the part of the engine that knows the brokers and the owner of each group.
type Cluster interface {
	Cluster() queentype.Cluster
	Coordinator(group string) queentype.Coordination
}

// Forwarder sends the group requests of one client connection to their coordinator.
//
// When brokers share an advertised address, a client that connects to its coordinator
// can reach any of them. That broker forwards to the coordinator's peer address:
//
//	client ──► advertised address ──► any broker ──► coordinator
//
// Each Forwarder has its own links, so a waiting JoinGroup blocks no other client, and
// the coordinator sees a disconnect. Only ListGroups passes between brokers with different
// advertised addresses. A Forwarder is not safe for concurrent use.
type Forwarder struct {
	Cluster Cluster
	// Permit is called before each request. An error keeps it from being forwarded.
	Permit func(to queentype.Broker) error
	// Dial connects to a broker. The greeting tells that broker who the client is.
	Dial func(ctx context.Context, to queentype.Broker) (nc net.Conn, greeting string, err error)
	Log  *slog.Logger

	links map[string]*link // by peer address
}

// Request is a group request that may have to be forwarded.
type Request struct {
	Body     kmsg.Request
	ClientID string
	// HandleLocally serves the part of a multi-group request that is not forwarded.
	HandleLocally func(kmsg.Request) (kmsg.Response, error)
	// BeforeWait is called before forwarding a request that waits for a rebalance.
	BeforeWait func()
}

// Close closes all links.
func (f *Forwarder) Close() {
	for addr := range f.links {
		f.unlink(addr)
	}
}

// Forward returns the response to a request whose groups belong, at least in part, to other
// brokers behind the same address. It reports false if the caller must handle the request.
func (f *Forwarder) Forward(ctx context.Context, r Request) (resp kmsg.Response, ok bool) {
	switch req := r.Body.(type) {
	case *kmsg.OffsetFetchRequest, *kmsg.DescribeGroupsRequest, *kmsg.DeleteGroupsRequest, *kmsg.ConsumerGroupDescribeRequest,
		*kmsg.ShareGroupDescribeRequest, *kmsg.DescribeShareGroupOffsetsRequest:
		if names := GroupIDs(req); len(names) > 0 {
			return f.forwardSplit(ctx, r, names)
		}
	}
	names := GroupIDs(r.Body)
	if len(names) != 1 {
		return nil, false
	}
	at, isRemote := f.remoteCoordinator(names[0])
	if !isRemote {
		return nil, false
	}
	switch r.Body.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		r.BeforeWait()
	}
	resp, err := f.send(ctx, r, r.Body, at, names[0])
	if err != nil {
		f.Log.Debug("forwarding to the coordinator failed", "request", kmsg.NameForKey(r.Body.Key()), "group", names[0], "to", at.PeerAddr, "reason", err)
		return NotCoordinatorResponse(r.Body), true
	}
	return resp, true
}

// remoteCoordinator returns the coordinator of a group, if it is another broker behind this
// broker's advertised address.
func (f *Forwarder) remoteCoordinator(group string) (queentype.Broker, bool) {
	if !ValidGroupID(group) {
		return queentype.Broker{}, false
	}
	at := f.Cluster.Coordinator(group)
	if at.Mine || !at.Known || at.Broker.PeerAddr == "" {
		return queentype.Broker{}, false
	}
	return at.Broker, f.sharesAddress(at.Broker)
}

// sharesAddress reports whether b is another broker with this broker's advertised address.
func (f *Forwarder) sharesAddress(b queentype.Broker) bool {
	cl := f.Cluster.Cluster()
	return b.ID != cl.Self && slices.ContainsFunc(cl.Brokers, func(self queentype.Broker) bool {
		return self.ID == cl.Self && self.Host == b.Host && self.Port == b.Port
	})
}

// forwardSplit splits a multi-group request by coordinator and merges the responses. Groups
// that cannot be forwarded go to the local handler.
func (f *Forwarder) forwardSplit(ctx context.Context, r Request, names []string) (kmsg.Response, bool) {
	remote := make(map[string]queentype.Broker)
	groupsAt := make(map[string][]string)
	for _, name := range names {
		if at, isRemote := f.remoteCoordinator(name); isRemote {
			remote[at.PeerAddr] = at
			groupsAt[at.PeerAddr] = append(groupsAt[at.PeerAddr], name)
		}
	}
	if len(remote) == 0 {
		return nil, false
	}
	var results []kmsg.Response
	forwarded := make(map[string]bool)
	for addr, at := range remote {
		resp, err := f.send(ctx, r, withGroups(r.Body, groupsAt[addr]), at, groupsAt[addr][0])
		if err != nil {
			f.Log.Debug("forwarding to the coordinator failed", "request", kmsg.NameForKey(r.Body.Key()), "groups", len(groupsAt[addr]), "to", addr, "reason", err)
			continue
		}
		results = append(results, resp)
		for _, name := range groupsAt[addr] {
			forwarded[name] = true
		}
	}
	local := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return forwarded[name] })
	if len(results) == 0 {
		return nil, false
	}
	resp := results[0]
	if len(local) > 0 {
		own, err := r.HandleLocally(withGroups(r.Body, local))
		if err != nil {
			return nil, false
		}
		results = append(results, own)
	}
	for _, more := range results[1:] {
		merge(resp, more)
	}
	return resp, true
}

// ListPeers returns the brokers whose groups this one must list too. Those behind its address always count, because
// the client cannot reach them individually. With allOwners, so does every other owner of a slot.
func (f *Forwarder) ListPeers(allOwners bool) []queentype.Broker {
	cl := f.Cluster.Cluster()
	return slices.DeleteFunc(slices.Clone(cl.Brokers), func(b queentype.Broker) bool {
		wanted := f.sharesAddress(b) || allOwners && b.Slots > 0
		return !wanted || b.ID == cl.Self || b.PeerAddr == ""
	})
}

// List returns the groups that another broker coordinates, or an error code.
func (f *Forwarder) List(ctx context.Context, at queentype.Broker, clientID string, req *kmsg.ListGroupsRequest) ([]kmsg.ListGroupsResponseGroup, int16) {
	resp, err := f.send(ctx, Request{ClientID: clientID}, req, at, "")
	if err != nil {
		f.Log.Debug("listing another broker's groups failed", "to", at.PeerAddr, "reason", err)
		return nil, errcode.CoordinatorNotAvailable
	}
	list := resp.(*kmsg.ListGroupsResponse)
	return list.Groups, list.ErrorCode
}

// send forwards req to a broker and waits for the response. It gives up when ctx ends or
// the broker loses the group. For ListGroups, it gives up when the broker leaves the cluster.
func (f *Forwarder) send(ctx context.Context, r Request, req kmsg.Request, at queentype.Broker, group string) (kmsg.Response, error) {
	if err := f.Permit(at); err != nil {
		return nil, err
	}
	l, err := f.linkTo(ctx, at)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = l.nc.Close() })
	defer stop()
	resp, err := l.roundTrip(req, r.ClientID, func() error {
		if req.Key() == kmsg.ListGroups.Int16() {
			if slices.ContainsFunc(f.Cluster.Cluster().Brokers, func(b queentype.Broker) bool { return b.ID == at.ID }) {
				return nil
			}
			return errors.New("the broker has left the cluster")
		}
		if now := f.Cluster.Coordinator(group); now.Known && now.Broker.ID == at.ID || now.InDoubt {
			return nil
		}
		return errors.New("the group has moved to another coordinator")
	})
	if err != nil {
		f.unlink(at.PeerAddr)
	}
	return resp, err
}
