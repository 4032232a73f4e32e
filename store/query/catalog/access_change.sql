-- Changes users, ACLs and client quotas.
SELECT access_change_1($1, $2, $3)
