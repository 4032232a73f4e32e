// Package localpg runs embedded PostgreSQL for `queen serve`. Call [Start] with a data
// directory, connect to [Server.URL], and call [Server.Stop] when done.
//
// The server is a child process that listens on a private Unix socket and never runs as
// root. Only one broker can use a data directory at a time:
//
//	DataDir/
//	  application.password  the password for Config.ApplicationAddr
//	  lock          locked (flock) by the running broker; contains its process ID
//	  pg/           the cluster; pg/queen.conf is rewritten at every start
//	  pg/local.conf the operator's settings, which override queen.conf (optional)
//	  pg/log/       the server log, one file per weekday
//	  pg.new-*      an unfinished initdb or restore, removed at the next start
//	  run/          the socket (under /tmp instead if this path is too long)
//	  start.log     server output from before it opened its log
//
// The supervisor adopts a server that is still running in the directory, or launches one.
// It restarts the server if it exits. Stop escalates until the server has exited:
//
//	start ─► adopt ───────────┐
//	  │                       ▼           exits
//	  └────► launch ───────► ready ────────────────► back off ─► start
//	                          │ Stop
//	                          ▼
//	             fast ─► immediate ─► kill ─► Done
//
// Files:
//
//	config.go     Config and its defaults
//	server.go     Start, Stop and the supervisor
//	process.go    launching, adopting, watching and signaling the postmaster
//	ready.go      waiting for the first connection and creating the database
//	pidfile.go    reading and verifying postmaster.pid
//	url.go        the connection URL, also for other processes
//	locate.go     finding the PostgreSQL binaries
//	account.go    choosing the user that runs the server
//	directory.go  directory ownership and permissions
//	initdb.go     creating the cluster atomically
//	settings.go   queen.conf and the settings that cannot be overridden
//	disk.go       the disk guard, which is in internal/diskguard
//	ephemeral.go  StartEphemeral, a server with temporary data
//	template.go   the migrated cluster that it copies
//	session.go    running SQL as the superuser
//	application.go  the role for applications
//	tcp.go        the optional TCP port for that role
//	password.go   its password
//	backup.go     Backup and its file format
//	restore.go    Restore
package localpg
