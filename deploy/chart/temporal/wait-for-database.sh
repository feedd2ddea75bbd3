# Temporal exits if it cannot reach its database, and a mesh's classic proxy starts after this container.
if command -v nc >/dev/null; then
  for _ in $(seq 20); do
    nc -w 1 "$SQL_HOST" "${SQL_PORT:-5432}" </dev/null && break
    sleep 1
  done
fi
