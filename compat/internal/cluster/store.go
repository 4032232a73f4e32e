package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
)

// startStore starts SeaweedFS, and creates the buckets.
func (c *Cluster) startStore(ctx context.Context) error {
	h := c.store
	if err := errors.Join(h.create(), h.render("seaweedfs.conf", "seaweedfs.json")); err != nil {
		return err
	}
	d, err := h.start("seaweedfs", []string{"TMPDIR=" + h.dir}, "weed", "server", "-options="+h.path("seaweedfs.conf"))
	if err != nil {
		return err
	}
	c.services = append(c.services, d)
	return d.await(ctx, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", h.Address+":8333")
		if err != nil {
			return err
		}
		defer conn.Close()
		shell := h.command(ctx, []string{"TMPDIR=" + h.dir}, "weed", "shell", "-master="+h.Address+":9333", "-filer="+h.Address+":8888")
		shell.Stdin = strings.NewReader("s3.bucket.create -name records\ns3.bucket.create -name backups\n")
		out, err := output(shell)
		if err == nil && strings.Count(out, "created bucket") != 2 {
			err = fmt.Errorf("weed shell did not create the buckets:\n%s", out)
		}
		return err
	})
}
