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
package localpg
