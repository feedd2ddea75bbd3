apiVersion: apps/v1
kind: {{ .Values.kind }}
metadata:
  name: world
spec:
  replicas: 1
  {{- if eq .Values.kind "Deployment" }}
  strategy: {{ toJson .Values.strategy }}
  progressDeadlineSeconds: {{ .Values.progressDeadlineSeconds }}
  {{- else }}
  serviceName: world
  {{- end }}
  selector:
    matchLabels: { app: world }
  template:
    metadata:
      labels: { app: world }
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      securityContext: {{ toJson .Values.podSecurityContext }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      containers:
        - name: game
          image: {{ .Values.image }}
          args: ["ec_bindaddr 0.0.0.0; ec_port 8304; ec_password $(PASSWORD)"]
          env:
            - name: PASSWORD
              valueFrom:
                secretKeyRef: { name: world, key: password }
          # Like many charts, it declares no container port.
          startupProbe:
            exec: { command: [players] }
            periodSeconds: 1
            timeoutSeconds: 10
            failureThreshold: 600
          volumeMounts:
            # The image's home folder.
            - { name: data, mountPath: /dev/shm }
      volumes:
        - name: data
          {{- if .Values.persistence }}
          persistentVolumeClaim: { claimName: world }
          {{- else }}
          emptyDir: {}
          {{- end }}
{{- if .Values.persistence }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: world
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 1Gi }
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: world
spec:
  selector: { app: world }
  ports:
    - { name: game, port: 8303, protocol: UDP }
---
apiVersion: v1
kind: Secret
metadata:
  name: world
stringData:
  password: {{ quote .Values.password }}
