{{- if include "holdfast.runsTemporal" . }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "holdfast.temporalSelector" . | nindent 4 }}
  ports:
    - name: grpc
      port: 7233
      targetPort: grpc
      # By the port's name, a service mesh would expect gRPC without TLS.
      appProtocol: tcp
{{- end }}
