# PID 1 of the vm container. It starts qemu for the agent and outlives it, so a stopped VM keeps its pod. It makes no
# decisions. qemu/launcher.ts is its client and describes the files.
# Usage: launcher.sh RUN_DIRECTORY [DRAIN_SECONDS]
set -u
umask 077
cd "$1" || exit 1
# This directory is in memory, so a core dump would count against the pod's limit.
ulimit -c 0

CONSOLE_LOG_BYTES=262144
DRAIN_SECONDS=${2:-0}
OVMF=/usr/share/OVMF

# Keeps two log files. qemu writes single bytes, and dd passes them on without buffering.
log_console() {
  while :; do
    if [ -s console.log ]; then mv console.log console.log.1; fi
    dd bs=1 count=$CONSOLE_LOG_BYTES status=none >>console.log || sleep 1
  done <>console.out
}

can_open_vhost() {
  [ -c /dev/vhost-net ] && (: <>/dev/vhost-net) 2>/dev/null
}

# The files of cgroup v2 and v1.
count_oom_kills() {
  grep -hs '^oom_kill ' /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control
}

# With runc 1.1.3 to 1.1.6, a reload of systemd can take the device from a running container.
drop_lost_vhost() {
  if grep -q '^tap,.*,vhost=on' "$boot.started" && ! can_open_vhost; then
    echo 'This container can no longer open /dev/vhost-net, so qemu starts without it.' >&2
    sed -i '/^tap,/s/,vhost=on/,vhost=off/' "$boot.started"
  fi
}

# Each line of the file becomes one argument, and the shell expands nothing in it.
exec_qemu() {
  set -- qemu-system-x86_64 -pidfile "$boot.pid"
  while IFS= read -r argument; do set -- "$@" "$argument"; done <"$boot.started"
  if [ -s "$boot.cpus" ]; then set -- taskset -c "$(cat "$boot.cpus")" "$@"; fi
  exec "$@"
}

# qemu has a QMP monitor on stdio. Its last events tell the agent why qemu exited, even if no agent was running then.
run_qemu() {
  # When a node shuts down, systemd sends SIGTERM to every process. qemu sets its own handler, and its exit must be recorded.
  trap '' TERM
  drop_lost_vhost
  oom_kills=$(count_oom_kills)
  {
    echo '{"execute":"qmp_capabilities"}' >&0
    (exec_qemu)
    code=$?
    echo "exit code $code"
    if [ $code -eq 137 ] && [ "$(count_oom_kills)" != "$oom_kills" ]; then echo 'out of memory'; fi
  } <>monitor 2>&1 | tail -n 50 >"$boot.output"
  if [ -e terminating ]; then echo 'container stopped' >>"$boot.output"; fi
  mv "$boot.output" "$boot.exit"
}

pin_threads() {
  while read -r thread cpu; do
    taskset -p -c "$cpu" "$thread" || return 1
  done <"$boot.pins"
}

is_running() {
  [ -e "$boot.started" ] && [ ! -e "$boot.exit" ]
}

# A frozen guest cannot write, so it must not depend on an agent that can die. The agent rewrites the file every second.
guard_freeze() {
  thawed=
  while is_running && heartbeat=$(cat "$boot.frozen" 2>/dev/null); do
    sleep 5
    if [ "$heartbeat" != "$thawed" ] && [ "$(cat "$boot.frozen" 2>/dev/null)" = "$heartbeat" ]; then
      printf '\377{"execute":"guest-fsfreeze-thaw"}\n' 1<>guest-agent.in
      thawed=$heartbeat
    fi
  done
}

handle() {
  if [ "$1" = start ]; then
    # The rename claims the boot, so a repeated or cancelled command starts nothing.
    if ! is_running && mv "$2.queued" "$2.started" 2>/dev/null; then
      boot=$2
      run_qemu &
    fi
  elif [ "$2" = "$boot" ] && is_running; then
    case $1 in
      pin) if pin_threads; then : >"$boot.pinned"; else : >"$boot.pin-failed"; fi ;;
      guard) guard_freeze & ;;
      kill) kill -KILL "$(cat "$boot.pid")" ;;
    esac
  fi
}

# The guest first serves the clients that Services still send to a deleted pod. One that is still booting misses the power
# button, so that is pressed every two seconds until the kubelet's SIGKILL.
shut_down() {
  polls=$((-10 * DRAIN_SECONDS))
  while is_running; do
    if [ $polls -ge 0 ] && [ $((polls % 20)) -eq 0 ]; then echo '{"execute":"system_powerdown"}' 1<>monitor; fi
    polls=$((polls + 1))
    sleep 0.1
  done
}

# An earlier container that ended without SIGTERM has crashed, for example by running out of memory.
for started in ./*.started; do
  boot=${started%.started}
  if is_running && [ ! -e terminating ]; then echo 'its container was killed' >"$boot.exit"; fi
done

# Any qemu of an earlier container ended with it, and queued arguments may describe an earlier pod network.
rm -f ./*.queued ./*.started terminating
trap ': >terminating' TERM
for fifo in control monitor console.in console.out guest-agent.in guest-agent.out; do [ -p $fifo ] || mkfifo $fifo; done
log_console &

# Only this container has the device, so the agent cannot test it.
if can_open_vhost; then : >has-vhost-net; else rm -f has-vhost-net; fi

# The agent is upgraded separately, so it learns from these files what this image has.
: >has-guest-agent
if [ -e /usr/share/qemu/keymaps/en-us ]; then : >has-vnc; fi
if [ -e $OVMF/OVMF_CODE_4M.fd ]; then
  ln -sf $OVMF/OVMF_CODE_4M.fd uefi-code
  cp $OVMF/OVMF_VARS_4M.fd uefi-template
fi

boot=none
exec 3<>control
# The trap's empty line ends a pending read.
trap ': >terminating; echo >&3' TERM
until [ -e terminating ]; do
  if read -r command target <&3; then handle "$command" "$target"; fi
done
# The next container may have an older image.
rm -f has-guest-agent has-vnc uefi-code uefi-template
shut_down
