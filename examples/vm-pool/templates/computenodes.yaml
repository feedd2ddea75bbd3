{{- range $index := until (int .Values.replicas) }}
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: {{ $.Release.Name }}-{{ $index }}
  labels:
    holdfast.dev/release: {{ $.Release.Name | quote }}
    stage: {{ eq $index 0 | ternary "canary" "rest" }}
  annotations:
    holdfast.dev/version: {{ include "vm-pool.version" $ | quote }}
spec:
  image:
    containerDisk: {{ required "image is required" $.Values.image | quote }}
  userDataSecretRef:
    name: {{ include "vm-pool.userDataName" $ }}
  root:
    onImageChange: Rebuild
  dataDisks:
    - { name: data, sizeGiB: {{ int $.Values.dataGiB }} }
  resources: {{ toJson $.Values.resources }}
  readinessProbe:
    tcpSocket: { port: {{ int $.Values.port }} }
  progressDeadlineSeconds: {{ int $.Values.progressDeadlineSeconds }}
  podLabels:
    pool: {{ $.Release.Name | quote }}
{{- end }}
