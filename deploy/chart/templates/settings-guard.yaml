{{- /*
Stands in for the checks of validate.yaml that need `lookup`. Argo CD applies this ConfigMap in a wave of its own, so a
refusal stops the sync before it has changed or pruned anything.
*/}}
{{- if and (include "holdfast.hasController" .) (include "holdfast.lacksLookup" .) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-settings
  annotations:
    argocd.argoproj.io/sync-wave: "-3"
  {{- include "holdfast.metadata" . | nindent 2 }}
data:
  temporal: {{ include "holdfast.temporalKind" . }}
  deployments: {{ include "holdfast.deploymentMode" . }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-settings
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - { operations: [UPDATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps], resourceNames: [holdfast-settings] }
  validations:
    - expression: oldObject.data.temporal != 'postgres' || object.data.temporal != 'trial'
      message: >-
        temporal.postgres.secretName is empty, but this installation runs Temporal on PostgreSQL: restore the value, or
        delete configmap/holdfast-settings to switch to the trial Temporal
    - expression: oldObject.data.temporal != 'external' || object.data.temporal != 'trial'
      message: >-
        temporal.address is empty, but this installation uses an external Temporal: restore the value, or delete
        configmap/holdfast-settings to switch to the trial Temporal
    - expression: oldObject.data.deployments != 'replace' || object.data.deployments == 'replace'
      message: >-
        this installation runs with deployments.mode=replace: restore the value, or scale statefulset/holdfast to 0,
        start the native Deployment controller and delete configmap/holdfast-settings
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-settings
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-settings
  validationActions: [Deny]
{{- end }}
