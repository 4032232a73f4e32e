package cluster

// StartEtcd starts the members of etcd, one on each broker's host. It does not wait for them.
func (c *Cluster) StartEtcd() error {
	return each(c.Brokers, func(b *Broker) (err error) {
		err = b.render("etcd.yml")
		if err == nil {
			b.etcd, err = b.start("etcd", nil, "etcd", "--config-file", b.path("etcd.yml"))
		}
		return err
	})
}

// KillEtcd ends all members of etcd with SIGKILL.
func (c *Cluster) KillEtcd() {
	for _, b := range c.Brokers {
		b.etcd.kill()
	}
}
