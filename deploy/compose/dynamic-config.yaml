# Dynamic config of the Temporal server in docker-compose.yml. New search attributes must be visible immediately,
# or a worker that starts right after their registration fails its startup check.
system.forceSearchAttributesCacheRefreshOnRead:
  - value: true
