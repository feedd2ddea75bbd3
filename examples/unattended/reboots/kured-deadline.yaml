# kured's selector has no deadline. For five minutes each week, this label keeps the namespace's servers from blocking it.
apiVersion: batch/v1
kind: CronJob
metadata: { name: reboot-deadline }
spec:
  schedule: 0 6 * * 0
  timeZone: Etc/UTC
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 0 # the drain evicts this pod
      template:
        spec:
          serviceAccountName: reboot-deadline
          restartPolicy: Never
          containers:
            - name: label
              image: alpine/kubectl:1.34.1
              command:
                - sh
                - -ec
                - |
                  # Also if this pod is evicted, or the servers of other nodes would never block a reboot again.
                  trap 'kubectl label pods --selector reboot-deadline reboot-deadline-' EXIT
                  trap exit TERM
                  kubectl label pods --selector holdfast.dev/guard --overwrite reboot-deadline=passed
                  sleep 300 & wait
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: reboot-deadline }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: reboot-deadline }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: reboot-deadline }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: reboot-deadline }
subjects: [{ kind: ServiceAccount, name: reboot-deadline }]
