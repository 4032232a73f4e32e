-- Changes users, ACLs and client quotas.
SELECT access_change_2($1, $2, $3)
