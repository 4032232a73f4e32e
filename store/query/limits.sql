-- The limits on a group's rates and leases.

-- name: rates_refund
-- The call of rates_refund.
SELECT FROM rates_refund(p_lease => @lease, p_group => @group, p_partition => @partition, p_offsets => @offsets)

-- name: job_limit
-- The call of job_limit.
SELECT COALESCE(job_limit(p_partition => @partition, p_group => @group), '')
