# Or StatefulSet.
kind: Deployment
image: example/ddnet:1
password: open-sesame
persistence: true
nodeSelector: {}
podAnnotations: {}
podSecurityContext: { fsGroup: 1000 }
# Only for a Deployment.
strategy: { type: Recreate }
progressDeadlineSeconds: 600
