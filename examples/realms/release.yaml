# A member belongs to the first stage that matches it, so the last stage takes all the others.
apiVersion: holdfast.dev/v1alpha1
kind: Release
metadata:
  name: realms
spec:
  version: "1.41"
  stages:
    - name: test
      selector:
        matchLabels: { ring: test }
      hook: { templateName: logins-work }
      onFailure: abort # a failed hook returns this stage to the previous version
    - name: beta
      selector:
        matchLabels: { ring: beta }
      pause: {} # until you resume
    - name: live
      maxConcurrent: 50% # rounded up: two of the three realms
      windows:
        - { days: [Tue, Thu], start: "04:00", minutes: 180, timeZone: Europe/Berlin }
