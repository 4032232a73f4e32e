-- Whether ANONYMOUS is a superuser although other users exist.
SELECT EXISTS (SELECT FROM access_users WHERE name = 'ANONYMOUS' AND superuser)
   AND EXISTS (SELECT FROM access_users WHERE name <> 'ANONYMOUS')
