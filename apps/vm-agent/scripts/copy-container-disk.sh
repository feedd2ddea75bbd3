# Runs in the user's containerDisk image, and copies its disk to where disk/import.ts checks it. The static busybox
# shell has every command built in. Usage: copy-container-disk.sh SOURCE STATE [CDROM_DIRECTORY]
set -eu
source=$1
cdrom=${3-}
field=spec.image
cd "$2"
umask 007

fail() {
  rm -f import.partial
  echo "$field.containerDisk: $1" >&2
  exit "${2:-1}"
}

# The controller knows 28 as IMAGE_TOO_LARGE_EXIT_CODE. A file system keeps up to a tenth for itself.
failure_code() {
  if [ "$size" -gt $(($(stat -f -c '%b * %S' .) * 9 / 10)) ]; then echo 28; else echo 1; fi
}

if [ -n "$cdrom" ]; then
  field=spec.cdrom
  # The storage may have no room for two CDs, and the agent would remove the other one only after this copy.
  for other in import.cdrom-*; do [ "$other" = "$cdrom" ] || rm -rf "$other"; done
  mkdir -p "$cdrom"
  cd "$cdrom"
fi

# Init containers run again after a node reboot.
if [ -e root.qcow2 ] || [ -e root.raw ] || [ -e disk.img ] || { [ -n "$cdrom" ] && [ -e cd.iso ]; }; then exit 0; fi

set -- "$source"/*
if [ $# -ne 1 ] || [ ! -f "$1" ]; then fail "the image must have exactly one file in $source"; fi
[ -r "$1" ] || fail "the disk file must be readable by user $(id -u)"

rm -f import.partial import.received import.verified import.download-record import.consumed import.unpacking import.unpacked

# Dirty pages count against the container's memory limit, so each part is synced before the next is written.
part_mib=32
size=$(stat -L -c %s "$1")
for start in $(seq 0 $part_mib $((size / 1048576))); do
  dd if="$1" of=import.partial bs=1M skip="$start" seek="$start" count=$part_mib iflag=fullblock conv=notrunc,fsync status=none ||
    fail 'the disk file could not be copied; check spec.root.sizeGiB and the free space' "$(failure_code)"
done
mv import.partial import.received
