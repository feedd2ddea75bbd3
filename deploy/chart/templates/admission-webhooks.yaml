{{- /* The Secret and the webhooks share a file, because they must use the same generated CA. */}}
{{- $plugins := include "holdfast.admissionPlugins" . }}
{{- if $plugins }}
{{- $tls := (.Values.admission).tls | default dict }}
{{- $exempt := ((.Values.admission).podRemoval).exemptUsers | default list }}
{{- $caBundle := $tls.caBundle | default "" | b64enc }}
{{- $kept := include "holdfast.keptCertificate" . }}
{{- if not (or $tls.secretName $kept) }}
  {{- $data := (lookup "v1" "Secret" .Release.Namespace "holdfast-admission").data | default dict }}
  {{- if not (hasKey $data "ca.crt") }}
    {{- $ca := genCA "holdfast-admission-ca" 3650 }}
    {{- $serving := genSignedCert "holdfast-admission" nil (list (printf "holdfast-admission.%s.svc" .Release.Namespace)) 3650 $ca }}
    {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $serving.Cert) "tls.key" (b64enc $serving.Key) }}
  {{- end }}
  {{- $caBundle = get $data "ca.crt" }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
data: {{ toJson $data }}
---
{{- end }}
{{- /* Helm would remove the eviction rule that the chart of 0.9.0 has rendered. One of the leader's must stay out of the release, or a rollback would remove it. */}}
{{- $stored := lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" "holdfast" }}
{{- $inheritedRules := list }}
{{- range $webhook := dig "metadata" "annotations" "holdfast.dev/rules" "" $stored | empty | ternary $stored.webhooks list }}
  {{- range .matchConditions }}
    {{- if and (eq $webhook.name "game-pod-eviction.holdfast.dev") (eq .name "namespace-has-servers") }}{{ $inheritedRules = $webhook.rules }}{{ end }}
  {{- end }}
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: holdfast
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    # AKS would add to each namespaceSelector and then own it, which fails the next server-side apply.
    admissions.enforcer/disabled: "true"
    {{- if not $inheritedRules }}
    holdfast.dev/rules: by-the-leader
    {{- end }}
    {{- with include "holdfast.generatedCertificate" . }}
    holdfast.dev/certificate-secret: {{ . }}
    {{- end }}
    {{- if $kept }}
    # Before the Job that sets the caBundle.
    argocd.argoproj.io/sync-wave: "-2"
    holdfast.dev/certificate-job: {{ include "holdfast.setupJob" . }}
    {{- end }}
    {{- with $tls.certManagerCertificate }}
    cert-manager.io/inject-ca-from: {{ printf "%s/%s" $.Release.Namespace . | quote }}
    {{- end }}
# The API server evaluates matchConditions itself, so they also hold while the admission server is down.
webhooks:
  {{- if contains "pod-removal" $plugins }}
  {{- $common := include "holdfast.webhook" (dict "root" . "path" "pod-removal" "caBundle" $caBundle) }}
  {{- /* Not all of kube-system, where node autoscalers run. The leader finishes for the garbage collector and for taint eviction. */}}
  {{- $users := list (printf "system:serviceaccount:%s:holdfast" .Release.Namespace) (printf "system:serviceaccount:%s:holdfast-admission" .Release.Namespace) "system:kube-scheduler" }}
  {{- range list "namespace-controller" "pod-garbage-collector" "device-taint-eviction-controller" }}
    {{- $users = append $users (printf "system:serviceaccount:kube-system:%s" .) }}
  {{- end }}
  {{- $users = concat $users $exempt (((.Values.admission).podRemoval).deletionExemptUsers | default list) }}
  {{- range $name := list "pod-deletion" "unlabeled-pod-deletion" }}
  - name: {{ $name }}.holdfast.dev
    {{- $common | nindent 4 }}
    sideEffects: NoneOnDryRun
    {{- if eq $name "pod-deletion" }}
    rules:
      - { operations: [DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods] }
    matchConditions:
      # A pod from 0.8.0 lacks the label `protected` until the leader has added it.
      - name: pod-is-a-server
        expression: >-
          oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false) && (
          owner.apiVersion == 'apps/v1' && owner.kind in ['ReplicaSet', 'StatefulSet'] &&
          oldObject.metadata.?labels[?'holdfast.dev/guard'].hasValue() ||
          owner.apiVersion.startsWith('tkex.tencent.com/') && owner.kind in ['GameDeployment', 'GameStatefulSet'] &&
          ['protected', 'players', 'state'].exists(key, oldObject.metadata.?labels[?('holdfast.dev/' + key)].hasValue())))
    {{- else }}
    # The leader adds a rule, and a match condition with the selectors of the guards.
    objectSelector:
      matchExpressions: [{ key: holdfast.dev/guard, operator: DoesNotExist }]
    matchConditions:
      - name: pod-can-have-a-guard
        expression: >-
          oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false) &&
          owner.apiVersion == 'apps/v1' && owner.kind in ['ReplicaSet', 'StatefulSet'])
    {{- end }}
      - name: user-is-not-exempt
        expression: {{ printf "!(request.userInfo.username in %s) && !request.userInfo.username.startsWith('system:node:')" (toJson $users) | quote }}
      # Where all controllers have one name. Only this one names no pod, and after an error it repeats the same request.
      - name: user-is-not-the-namespace-controller
        expression: request.userInfo.username != 'system:kube-controller-manager' || request.?name.orValue('') != ''
      # When Holdfast deletes a world with 600 s in place of a request, the API server tries that request again, with 30 s.
      - name: pod-has-not-ended
        expression: >-
          !(oldObject.status.?phase.orValue('') in ['Succeeded', 'Failed']) && (!has(oldObject.metadata.deletionTimestamp) ||
          oldObject.metadata.?deletionGracePeriodSeconds.orValue(0) == 600 && oldObject.spec.?terminationGracePeriodSeconds.orValue(0) == 30 &&
          request.options.?gracePeriodSeconds.orValue(30) == 30)
      # A sidecar that cannot start keeps its pod Pending, although the game runs or is between two restarts.
      - name: pod-has-started
        expression: >-
          oldObject.status.?phase.orValue('') != 'Pending' || oldObject.metadata.?labels[?'holdfast.dev/state'].orValue('') == 'claimed' ||
          oldObject.status.?containerStatuses.orValue([]).exists(each, !each.?state.?waiting.hasValue() || each.?lastState.?terminated.hasValue())
      - name: pod-is-not-lost
        expression: >-
          !oldObject.status.?conditions.orValue([]).exists(each, each.type == 'DisruptionTarget' && each.?status.orValue('') == 'True' &&
          each.?reason.orValue('') in ['PreemptionByScheduler', 'DeletionByPodGC', 'TerminationByKubelet', 'DeletionByDeviceTaintManager'])
      - name: pod-has-no-override
        expression: oldObject.metadata.?annotations[?'holdfast.dev/allow-removal-without-hook'].orValue('') != 'true'
  {{- end }}
  # An Eviction has only the pod's name. The leader adds a rule, and a match condition with the names of servers.
  - name: game-pod-eviction.holdfast.dev
    {{- $common | nindent 4 }}
    sideEffects: NoneOnDryRun
    {{- with $inheritedRules }}
    rules: {{ toJson . }}
    {{- end }}
    matchConditions:
      # Nodes are not exempt, because Talos drains with a kubelet's credentials.
      - name: user-is-not-exempt
        expression: {{ printf "request.name == 'holdfast-doctor-probe' || !(request.userInfo.username in %s)" (toJson $exempt) | quote }}
      - name: pod-is-not-holdfast
        expression: request.name == 'holdfast-doctor-probe' || request.namespace != '{{ .Release.Namespace }}' || !request.name.startsWith('holdfast-')
  # For a server that the leader has yet to name. It fails open, because it also gets the neighbors of servers.
  - name: other-pod-eviction.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "pod-removal" "caBundle" $caBundle "failsOpen" true) | nindent 4 }}
    sideEffects: NoneOnDryRun
    rules:
      - { operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods/eviction] }
    matchConditions:
      - name: user-is-not-exempt
        expression: {{ printf "!(request.userInfo.username in %s)" (toJson $exempt) | quote }}
      - name: pod-is-not-holdfast
        expression: request.name == 'holdfast-doctor-probe' || request.namespace != '{{ .Release.Namespace }}' || !request.name.startsWith('holdfast-')
  {{- if (.Values.vm).enabled }}
  # It fails open, because a VM's pod also has a PodDisruptionBudget.
  - name: vm-eviction.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "vm-eviction" "caBundle" $caBundle) | nindent 4 }}
    sideEffects: NoneOnDryRun
    rules:
      - { operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods/eviction] }
    matchConditions:
      - name: pod-is-named-like-a-vm
        expression: request.name.matches('^vm-.+-[0-9a-f]{8}$')
  {{- end }}
  {{- if $exempt }}
  # The budget of the servers in use must not hold these users.
  - name: leave-budget.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "leave-budget" "caBundle" $caBundle) | nindent 4 }}
    sideEffects: NoneOnDryRun
    rules:
      - { operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods/eviction] }
    matchConditions:
      - name: user-is-exempt
        expression: {{ printf "request.userInfo.username in %s" (toJson $exempt) | quote }}
  {{- end }}
  {{- end }}
  {{- if contains "last-replica" $plugins }}
  {{- $own := dict "matchLabels" (dict "kubernetes.io/metadata.name" .Release.Namespace) }}
  - name: last-replica.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "last-replica" "caBundle" $caBundle "namespaceSelector" $own) | nindent 4 }}
    sideEffects: NoneOnDryRun
    rules:
      - { operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods/eviction] }
    matchConditions:
      - name: user-is-not-exempt
        expression: {{ printf "!(request.userInfo.username in %s)" (toJson $exempt) | quote }}
      - name: pod-is-holdfast
        expression: request.name.startsWith('holdfast-') && request.name != 'holdfast-doctor-probe'
  {{- end }}
  {{- if contains "hook-templates" $plugins }}
  - name: hook-templates.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "hook-templates" "caBundle" $caBundle) | nindent 4 }}
    sideEffects: None
    rules:
      - { operations: [CREATE, UPDATE], apiGroups: [tkex.tencent.com], apiVersions: [v1alpha1], resources: [hooktemplates] }
    matchConditions:
      - name: spec-has-changed
        expression: oldObject == null || object.?spec != oldObject.?spec
  {{- end }}
  {{- if contains "canary-annotation" $plugins }}
  - name: canary-annotation.holdfast.dev
    {{- include "holdfast.webhook" (dict "root" . "path" "canary-annotation" "caBundle" $caBundle) | nindent 4 }}
    sideEffects: None
    rules:
      - { operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments] }
    matchConditions:
      # Whatever the namespaceSelector is, an outage must not block the Deployments that would end it.
      - name: namespace-is-not-system
        expression: "!(request.namespace in ['kube-system', '{{ .Release.Namespace }}'])"
      - name: has-annotation
        expression: object.metadata.?annotations[?'holdfast.dev/canary'].hasValue()
      - name: annotation-has-changed
        expression: >-
          oldObject == null ||
          object.metadata.?annotations[?'holdfast.dev/canary'] != oldObject.metadata.?annotations[?'holdfast.dev/canary']
  {{- end }}
{{- end }}
