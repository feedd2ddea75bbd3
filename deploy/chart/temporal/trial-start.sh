# Starts the trial's server, and watches its volume, which the controller cannot see. See docs/reference/temporal.md.
read_space() {
  set -- $(df -Pk /data | tail -n 1)
  total=$(($2 * 1024)) free=$(($4 * 1024))
}

# To delete a run is a write too, so a full volume stays full unless there is something else to give up.
keep_reserve() {
  read_space
  reserve=$((total < 536870912 ? total / 8 : 67108864))
  if [ $free -lt $((reserve / 2)) ]; then
    rm -f /data/reserve
  elif [ $free -gt $((reserve * 2)) ] && [ ! -s /data/reserve ]; then
    # Zeros would take no room on a file system that compresses.
    head -c $reserve /dev/urandom >/data/reserve
  fi
}

# SQLite reuses free pages, but its file never shrinks. Its header has their size, their number and that of the free ones.
report_usage() {
  set -- $(od -An -v -tu1 -j16 -N24 /data/temporal.db)
  [ $# = 24 ] || return
  page=$(($1 << 8 | $2))
  pages=$((${13} << 24 | ${14} << 16 | ${15} << 8 | ${16}))
  used=$(((pages - (${21} << 24 | ${22} << 16 | ${23} << 8 | ${24})) * page))
  read_space
  capacity=$((pages * page + free))
  # On a node's own disk, the free space changes all the time.
  state="$used $((used * 100 / capacity))"
  [ "$state" != "$reported" ] || return
  wget -q -Y off -O /dev/null --header 'Content-Type: application/json' \
    --post-data "{\"updateInfo\":{\"data\":{\"holdfast.dev/volume\":\"$used $capacity\"}}}" \
    "http://127.0.0.1:7243/api/v1/namespaces/$TEMPORAL_NAMESPACE/update" && reported=$state
}

keep_reserve
# Two loops, because a report may hang while the volume is full.
while sleep 5; do keep_reserve; done &
while sleep 5; do report_usage; done &
exec temporal "$@"
