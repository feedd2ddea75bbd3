apiVersion: v1
kind: Secret
metadata:
  name: {{ include "vm-pool.userDataName" . }}
data:
  userdata: {{ .Values.userData | b64enc | quote }}
