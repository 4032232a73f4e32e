package cluster

import (
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/task"
	"queenmq/store"
)

// taskReport has the arguments of the statement broker_tasks_report.
type taskReport struct {
	ID       int32
	Instance uuid.UUID
	Tasks    []store.FailingTask
}

var reportTasks = store.Query[taskReport, struct{}]("broker_tasks_report")

// ReportTask stores the failing tasks for queen doctor, which reads only the database. A healthy broker makes no call.
func (b *Registry) ReportTask(failing func() []store.FailingTask) task.Task {
	stored := false // PostgreSQL may hold a report
	return task.Task{Name: "task_report", Every: 3 * time.Second, Round: func(ctx context.Context) error {
		tasks := failing()
		if len(tasks) == 0 && !stored {
			return nil
		}
		_, err := reportTasks(ctx, b.db, taskReport{b.selfID(), b.cfg.Instance, tasks})
		stored = len(tasks) > 0 || err != nil
		return err
	}}
}
