# The first init container of a VM's pod. Usage: prepare.sh TOOLS [STATE_PARENT STATE USER]
set -eu

cp -f /bin/busybox "${0%/*}/copy-container-disk.sh" "$1"

# The kubelet creates hostPath directories for root, and does not apply fsGroup to them.
if [ $# -gt 1 ]; then
  chmod 0700 "$2"
  chown "$4:$4" "$3"
  chmod 0770 "$3"
fi
