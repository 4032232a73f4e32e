-- The background tasks that keep failing at a broker, for queen doctor.

ALTER TABLE broker_endpoints
    ADD COLUMN failing_tasks jsonb,  -- an array of store.FailingTask, or null
    ADD COLUMN tasks_reported_at timestamptz;
