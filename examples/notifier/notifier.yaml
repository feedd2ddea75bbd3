# Posts every pause, failure, abort and completion in the namespace to a Slack channel.
apiVersion: holdfast.dev/v1alpha1
kind: Notifier
metadata:
  name: ops
spec:
  format: Slack
  secretName: ops-webhook
  events: [Paused, Failed, Aborted, Completed]
