{{- if has (include "holdfast.temporalKind" .) (list "trial" "postgres") }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "holdfast.temporalSelector" . | nindent 4 }}
  {{- if eq (include "holdfast.temporalTls" .) "stored" }}
  # An earlier installation must keep its Temporal, even if its cluster cannot pull the image of the unused proxy.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - name: grpc
      port: 7233
      targetPort: grpc
      {{- if include "holdfast.temporalTls" . }}
      # By the port's name, a service mesh would expect gRPC without TLS.
      appProtocol: tcp
      {{- end }}
{{- end }}
