-- Disabled users, and the origin of SCRAM credentials. Only access_change_2 writes them.

-- A name is listed here whether or not it is in access_users, because clients with a token or a
-- certificate need no stored user.
CREATE TABLE access_disabled (
    name text COLLATE "C" PRIMARY KEY
);

-- True if a Kafka client set the credential. Older releases leave it false, also for their clients.
ALTER TABLE scram_credentials ADD COLUMN from_client boolean NOT NULL DEFAULT false;
