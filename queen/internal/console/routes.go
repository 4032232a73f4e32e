package console

import "queenmq/queen/admin"

// root is the path below which the console is served.
const root = "/console"

// route is a page or an action.
type route struct {
	handle func(*request) error
	// needs is checked for the parameters topic and group. If it is zero, the handler checks
	// each resource that it shows or changes.
	needs admin.Action
	// form is the page that holds an action's form. If the action fails, that page is shown
	// again with the error and the user's input. The action must end in done, showPassword, an
	// error or a question, because applyOnce can repeat only those.
	form string
}

// routeTable returns the routes by method and path. Names are passed as parameters, because
// a browser rewrites a path segment such as "..".
func (c *Console) routeTable() map[string]route {
	const inHandler = 0
	routes := map[string]route{
		"GET /login":   {c.loginPage, inHandler, ""},
		"POST /login":  {c.login, inHandler, "/login"},
		"POST /logout": {c.logout, inHandler, ""},

		"GET /":     {c.overview, inHandler, ""},
		"GET /find": {c.findID, inHandler, ""},

		"GET /topics":            {c.listTopics, inHandler, ""},
		"GET /topics/new":        {c.newTopicPage, inHandler, ""},
		"POST /topics/new":       {c.createTopic, inHandler, "/topics/new"},
		"POST /topics/new-jobs":  {c.createJobQueue, inHandler, "/topics/new"},
		"GET /topic":             {c.browse, admin.DescribeQueue, ""},
		"GET /topic/value":       {c.downloadValue, admin.ReadQueue, ""},
		"GET /topic/send":        {c.sendPage, admin.WriteQueue, ""},
		"POST /topic/send":       {c.send, admin.WriteQueue, "/topic/send"},
		"GET /topic/partitions":  {c.listPartitions, admin.DescribeQueue, ""},
		"POST /topic/partitions": {c.addPartitions, admin.AddPartitions, "/topic/partitions"},
		"GET /topic/groups":      {c.topicGroups, admin.DescribeQueue, ""},
		"GET /topic/settings":    {c.settingsPage, admin.DescribeQueueConfigs, ""},
		"POST /topic/settings":   {c.saveSettings, admin.AlterQueueConfigs, "/topic/settings"},
		"POST /topic/delete":     {c.deleteTopic, admin.DeleteQueue, ""},

		"GET /topic/purge-messages":  {c.purgePage, admin.DeleteQueue, ""},
		"POST /topic/purge-messages": {c.purgeTopic, admin.DeleteQueue, "/topic/purge-messages"},

		"GET /topic/jobs":         {c.listJobs, admin.ReadQueue, ""}, // these three check each group that they show
		"GET /topic/job":          {c.jobPage, admin.ReadQueue, ""},
		"GET /topic/job-summary":  {c.jobSummaryPage, admin.ReadQueue, ""},
		"POST /topic/retry-job":   {c.retryJob, admin.Consume, "/topic/job"},
		"POST /topic/retry-jobs":  {c.retryJobs, admin.Consume, "/topic/jobs"},
		"POST /topic/cancel-jobs": {c.cancelJobs, admin.Consume, "/topic/jobs"},
		"POST /topic/cancel-job":  {c.cancelJob, admin.Consume, "/topic/job"},

		"GET /dead-letters":       {c.deadLetterTopics, inHandler, ""},
		"GET /topic/dead-letters": {c.listDeadLetters, admin.ReadQueue, ""},
		"POST /topic/replay":      {c.replayDeadLetters, admin.ReplayDeadLetters, "/topic/dead-letters"},
		"POST /topic/purge":       {c.purgeDeadLetters, admin.DeleteQueue, "/topic/dead-letters"},

		"GET /topics/mirrors": {c.listMirrors, inHandler, ""},

		"GET /timers":              {c.timerTopics, inHandler, ""},
		"GET /topic/timers":        {c.listTimers, admin.ReadQueue, ""},
		"GET /topic/timer":         {c.timerPage, admin.ReadQueue, ""},
		"POST /topic/cancel-timer": {c.cancelTimer, inHandler, "/topic/timers"},

		"GET /groups":        {c.listGroups, inHandler, ""},
		"GET /group":         {c.groupPage, admin.DescribeGroup, ""},
		"POST /group/reset":  {c.resetOffsets, admin.SeekGroup, "/group"},
		"POST /group/pause":  {c.pauseGroup, admin.SeekGroup, "/group"},
		"POST /group/resume": {c.resumeGroup, admin.SeekGroup, "/group"},
		"POST /group/delete": {c.deleteGroup, admin.DeleteGroup, "/group"},

		"POST /group/delete-in-topic": {c.deleteGroupInTopic, admin.DeleteOffsets, "/group"},

		"GET /transactions":        {c.listTransactions, inHandler, ""},
		"POST /transactions/abort": {c.abortTransaction, admin.AbortTransaction, "/transactions"},

		"GET /users":           {c.listUsers, admin.DescribeCluster, ""},
		"POST /users":          {c.createUser, admin.AlterAccess, "/users"},
		"POST /users/password": {c.resetPassword, admin.AlterAccess, "/users"},
		"POST /users/disable":  {c.disableUser, admin.AlterAccess, "/users"},
		"POST /users/enable":   {c.enableUser, admin.AlterAccess, "/users"},
		"POST /users/delete":   {c.deleteUser, admin.AlterAccess, "/users"},
		"GET /acls":            {c.listACLs, admin.DescribeCluster, ""},
		"POST /acls":           {c.createACL, admin.AlterAccess, "/acls"},
		"POST /acls/delete":    {c.deleteACL, admin.AlterAccess, "/acls"},
	}
	if c.cfg.Schemas != nil {
		routes["GET /schemas"] = route{c.listSubjects, inHandler, ""}
		routes["GET /schemas/subject"] = route{c.subjectPage, inHandler, ""}
		routes["GET /schemas/id"] = route{c.findSchema, inHandler, ""}
		routes["GET /topic/schemas"] = route{c.topicSubjects, admin.DescribeQueue, ""}
	}
	return routes
}

// Can reports whether the user may use a route, so that templates can hide its controls.
func (r *request) Can(key string) bool {
	rt, exists := r.console.routes[key]
	return exists && (rt.needs == 0 || r.caller.Can(rt.needs, r.Get("topic"), engineGroup(r.Get("group"))))
}

// authorize returns the audited error for a missing permission.
func (r *request) authorize(rt route) error {
	if rt.needs == 0 {
		return nil
	}
	return r.caller.Require(rt.needs, r.Get("topic"), engineGroup(r.Get("group")))
}

func (r *request) seesTopic(name string) bool { return r.caller.Can(admin.DescribeQueue, name, "") }
