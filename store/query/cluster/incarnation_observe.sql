-- The call of incarnation_observe_2.
SELECT cluster_id, system_id, timeline, epoch FROM incarnation_observe_2($1)
