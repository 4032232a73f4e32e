-- The call of group_members_1.
SELECT group_members_1($1, $2)
