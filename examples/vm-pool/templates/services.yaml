apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    pool: {{ .Release.Name | quote }}
  ports:
    - { name: http, port: {{ int .Values.port }} }
---
# For the hook, which must not get its answer from a VM with the old image.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-canary
spec:
  selector:
    compute.holdfast.dev/name: {{ .Release.Name }}-0
  ports:
    - { name: http, port: {{ int .Values.port }} }
