-- The storage limit of brokers without --max-storage. See storage_default_limit.
CREATE TABLE storage_default (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    max_bytes bigint,  -- null until the default applies
    overridden_by uuid  -- a broker instance that has --max-storage
);
