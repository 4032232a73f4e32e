-- Changes the cluster-wide topic defaults.
SELECT topic_defaults_set_1($1, $2)
