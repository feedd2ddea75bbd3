# A stand-in for a zoned game: each zone runs some areas of the map, and keeps them in shared memory.
# The container `gate` serves these scripts, without authentication.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zone-game
data:
  status: |
    #!/bin/sh
    printf '\r\n%s runs areas %s. World starts: %s\n' "$HOSTNAME" "$(xargs < /dev/shm/areas)" "$(wc -l < /dev/shm/starts)"
  # The query is the new number of zones. A hook can run twice, so this must be safe to repeat.
  hand-over: |
    #!/bin/sh
    if [ "$QUERY_STRING" -gt 0 ]; then
      url="http://zone-$((ZONE % QUERY_STRING)).zone:8080/cgi-bin/take"
      timeout 5 wget -q -O /dev/null "$url?$(xargs < /dev/shm/areas | tr ' ' ,)" && : > /dev/shm/areas
    else
      : > /dev/shm/areas
    fi
    printf '\r\n{"left": %s}\n' "$(wc -l < /dev/shm/areas)"
  take: |
    #!/bin/sh
    echo "$QUERY_STRING" | tr , '\n' | grep . | sort -nu -o /dev/shm/areas - /dev/shm/areas
    printf '\r\nok\n'
---
# Gives each zone a DNS name inside the cluster, such as zone-0.zone.
apiVersion: v1
kind: Service
metadata:
  name: zone
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: zone }
