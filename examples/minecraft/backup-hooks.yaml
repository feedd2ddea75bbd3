# For a ComputeBackupSchedule: the game saves, and writes nothing more until the copy is done.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: save-off
spec:
  policy: Ordered
  metrics:
    - name: save-off
      provider:
        rcon:
          port: rcon
          passwordSecretRef: { name: world-rcon, key: rcon-password }
          command: save-off
    - name: flush
      successCondition: result contains "Saved the game"
      provider:
        rcon:
          port: rcon
          passwordSecretRef: { name: world-rcon, key: rcon-password }
          command: save-all flush
          timeoutSeconds: 120
---
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: save-on
spec:
  metrics:
    - name: save-on
      provider:
        rcon:
          port: rcon
          passwordSecretRef: { name: world-rcon, key: rcon-password }
          command: save-on
