# For system-upgrade-controller: updates the packages of each Debian or Ubuntu node, and reboots it if they ask for that.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata: { name: os-update, namespace: system-upgrade }
spec:
  version: "1" # each new value runs the Plan again
  concurrency: 1
  nodeSelector: { matchLabels: { kubernetes.io/os: linux } }
  tolerations: [{ operator: Exists }] # or the Plan would stop at the first tainted node
  serviceAccountName: system-upgrade
  jobActiveDeadlineSecs: 0 # by default, the Job would fail minutes into the wait
  secrets:
    - { name: wait-for-players, path: /scripts, ignoreUpdates: true }
  prepare: # runs before the cordon
    image: alpine/kubectl:1.34.1
    command: [sh, /scripts/wait-for-players.sh, $(SYSTEM_UPGRADE_NODE_NAME), "21600"]
  drain: { force: true }
  upgrade:
    image: busybox:1.37
    command: [chroot, /host, sh, -ec]
    args:
      # The Job must not succeed before the reboot, or the node would be uncordoned. Its next pod finds nothing to do.
      - |
        apt-get update
        DEBIAN_FRONTEND=noninteractive apt-get --yes --with-new-pkgs --option Dpkg::Options::=--force-confold upgrade
        if [ -f /run/reboot-required ]; then systemctl reboot; sleep 600; exit 1; fi
