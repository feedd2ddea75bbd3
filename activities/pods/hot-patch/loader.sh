# The hot patch loader. Runs under busybox in the game's image, and restarts with each new image.
# Arguments: a signal number or a URL, then the directories to publish. LOAD_ID is empty until the first hot patch.
#
# In the shared volume:
#   releases/*    copies of the directories
#   current       link to the release in use; replacing it publishes every directory at once
#   accepted      link to the last release that the server reloaded or started with
#   views/PATH    mounted at PATH in the server; has a link through `current` for each entry
#   finished/     ends the postStart hook
#   failure       the last failed load
set -o pipefail
/.holdfast/bin/busybox --install -s /.holdfast/bin
PATH=/.holdfast/bin
volume=/.holdfast/hot-patch
reload=$1
shift
# The controller admits no spaces or wildcards in these paths.
paths=$*
failed="load ${LOAD_ID:-initial} failed:"
cd $volume || exit
mkdir -p releases finished
# The image's STOPSIGNAL applies to this container too.
trap 'exit 0' TERM INT QUIT HUP USR1 USR2 WINCH

fail() {
  echo "$*" >&2
  exit 1
}

replace_link() {
  ln -sfn "$1" link && mv -fT link "$2"
}

fingerprint() (
  cd "$1" && { find . -exec stat -c '%A %n' {} + && find . -type f -exec sha1sum {} +; } | sort | sha1sum
)

# Links are followed, because a relative one may not resolve from the copy.
copy_into() {
  for path in $paths; do
    [ -d $path ] || fail "$path is not a directory in the image"
    mkdir -p $1$path views$path && cp -RL $path/. $1$path || return
  done
  chmod -R u+w,a+rX $1
}

# New entries are linked first. They dangle until `current` changes, and removed entries dangle after it.
publish() {
  for path in $paths; do
    for entry in $1$path/* $1$path/.[!.]* $1$path/..?*; do
      name=$path/${entry##*/}
      [ ! -e "$entry" ] || [ -L "views$name" ] || ln -s "$volume/current$name" "views$name" || return
    done
  done
  replace_link $1 current || return
  find views -type l | while IFS= read -r link; do
    [ -e "$link" ] || rm "$link"
  done
}

# Only the server's container mounts a view. Its main process, like those of `kubectl exec`, has no parent in the pod,
# and is the oldest of them.
find_server() {
  for mounts in $(grep -lsF "/views${paths%% *} " /proc/[0-9]*/mountinfo); do
    sed 's/ (.*)//' ${mounts%/*}/stat 2>/dev/null
  done | awk '$3 == 0 && $2 != "Z" { print $21, $1 }' | sort -n | awk 'NR == 1 { print $2 }'
}

# A blocked signal counts as handled, for servers that use signalfd.
handles_signal() {
  for mask in $(awk '/^Sig(Cgt|Blk)/ { print substr($2, 13) }' /proc/$1/status); do
    [ $((0x$mask >> (reload - 1) & 1)) = 1 ] && return
  done
}

# A server that is down reads the files when it starts. A repeated load follows a restart of the whole pod.
may_be_down() {
  [ "${LOAD_ID#*-}" = unready ] || [ -e finished/load$LOAD_ID ]
}

send_signal() {
  signal=SIG$(kill -l $reload)
  pid=$(find_server)
  if [ -z "$pid" ]; then
    may_be_down || fail "the container has no process to send $signal to"
    return 0
  fi
  # The default action would kill the server. One that is starting gets time to install its handler.
  handles_signal $pid || sleep 5
  handles_signal $pid || fail "the container's main process ($(cat /proc/$pid/comm)) does not handle $signal"
  kill -$reload $pid || return
  sleep 1
  [ "$(find_server)" = $pid ] || fail "the server exited after $signal"
}

call_url() {
  output=$(timeout 30 wget -q -Y off -O /dev/null --post-data '' "$reload" 2>&1) && return
  case $output in
    *refused*) may_be_down && return ;;
    '' | Terminated) output='no response within 30 seconds' ;;
  esac
  fail "POST $reload: ${output#wget: }"
}

notify_server() (
  case $reload in
    http*) call_url ;;
    *) send_signal ;;
  esac
)

remove_unused_releases() {
  for old in releases/*; do
    [ ! -e $old ] || [ $old -ef current ] || [ $old -ef accepted ] || { chmod -R u+w $old && rm -rf $old; }
  done
}

load() {
  remove_unused_releases
  release=$(mktemp -d releases/XXXXXX) && copy_into $release || return
  if [ ! -e accepted ]; then
    publish $release && replace_link $release accepted
  # Equal files need no reload. So the rollback of a failed load succeeds even if the server cannot be notified.
  elif [ current -ef accepted ] && [ "$(fingerprint current)" = "$(fingerprint $release)" ]; then
    rm -rf $release
  elif publish $release && notify_server; then
    replace_link $release accepted
  else
    # The server may have read some of the new files.
    publish $(readlink accepted) && notify_server 2>/dev/null
    return 1
  fi
}

# After a failure the loader exits once, which is how the controller learns of it. It then stays up, so that the pod is
# Ready with its old files. Without old files it keeps failing, which keeps the server from starting.
if [ -e accepted ] && grep -qs "^$failed" failure; then
  tee /dev/termination-log <failure
elif error=$(load 2>&1); then
  rm -f failure
  echo "published $paths"
else
  remove_unused_releases
  echo "$failed $(echo "$error" | tail -n 1 | cut -c -400)" | tee /dev/termination-log failure
  exit 1
fi
rm -f finished/*
touch finished/load$LOAD_ID
while :; do
  sleep 86400 &
  wait
done
