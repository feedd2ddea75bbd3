{{- if and (include "holdfast.hasController" .) .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  # All replicas are unready while Temporal is unavailable. That must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "holdfast.selector" "controller" | nindent 6 }}
{{- end }}
