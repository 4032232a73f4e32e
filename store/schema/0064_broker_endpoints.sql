-- The endpoints of brokers get named columns. Until release 0.5.0, they were entries of brokers.functions.

-- This is a table of its own, because running brokers depend on the row type of brokers.
CREATE TABLE broker_endpoints (
    id               integer PRIMARY KEY,
    -- The row is valid only while brokers has this instance. An older broker takes an id over without writing here.
    instance         uuid NOT NULL,
    listeners        jsonb NOT NULL,  -- the Host and Port that each Kafka listener advertises, by its name
    peer_key         text NOT NULL,  -- the fingerprint of the key with which it authenticates to other brokers, or ''
    http_needs_login boolean NOT NULL,  -- it has no HTTP listener without login
    forwarding       text NOT NULL,  -- the protocol by which it serves other brokers' HTTP requests, or ''
    unreachable      integer[],  -- the brokers to which it cannot forward, or null
    busy             boolean NOT NULL DEFAULT false  -- it is short of CPU
);
