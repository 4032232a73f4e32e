-- Enabling a user again no longer revives its sessions.

-- A session holds the count of its login. A broker need not have seen the name while it was disabled.
CREATE TABLE access_disablings (
    name  text COLLATE "C" PRIMARY KEY,
    times integer NOT NULL
);
