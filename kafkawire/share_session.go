package kafkawire

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// checkShareMember validates the ids in a member's request. The member id is stored with its locks.
func checkShareMember(group, member string) error {
	switch {
	case group == "" || !coordinator.ValidGroupID(group):
		return fmt.Errorf("%w: the group id must be 1 to %d bytes of UTF-8", queentype.ErrInvalidRequest, coordinator.IDLengthMax)
	case member == "" || len(member) > memberTextMax || !utf8.ValidString(member) || strings.ContainsRune(member, 0):
		return fmt.Errorf("%w: the member id must be 1 to %d bytes of UTF-8 without NUL", queentype.ErrInvalidRequest, memberTextMax)
	}
	return nil
}

// advanceShareSession authorizes a request for its group and applies it to the share session.
func (c *conn) advanceShareSession(r *request, req sharesession.Request) (*sharesession.Session, error) {
	if err := checkShareMember(req.Group, req.Member); err != nil {
		return nil, err
	}
	if err := r.require(access.Read, access.Group(req.Group)); err != nil {
		return nil, err
	}
	req.User = r.user()
	return c.shareSessions.Advance(req)
}

// closeShareSessions ends sessions and releases their record locks. After the first failure, it
// leaves the locks to expire.
func (c *conn) closeShareSessions(sessions ...*sharesession.Session) {
	err := c.srv.ctx.Err()
	for _, s := range sessions {
		if partitions := c.shareSessions.Close(s); err == nil && len(partitions) > 0 {
			err = c.srv.engine.CloseShareSession(c.srv.ctx, s.Consumer, partitions)
		}
		if err != nil {
			c.log.Debug("the locks of a closed share session were not released and will expire", "group", s.Consumer.Group, "reason", err)
		}
	}
}
