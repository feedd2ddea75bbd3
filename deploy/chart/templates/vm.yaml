{{- /* After `helm upgrade --reuse-values` from a chart without `vm`, any of these values can be absent. */}}
{{- $vm := .Values.vm | default dict }}
{{- if or $vm.enabled $vm.member }}
{{- $daemonSet := get (.Files.Get "generated/node-agent.yaml" | fromYaml) ($vm.accelerator | default "kvm") }}
{{- $pod := $daemonSet.spec.template.spec }}
{{- range $container := concat $pod.containers $pod.initContainers }}
  {{- $value := $container.image }}
  {{- $image := merge (dict) (get $vm $value | default dict) (dict "tag" $.Chart.AppVersion) }}
  {{- $_ := required (printf "vm.%s.repository is required: build the images with `npm run image -- --push REGISTRY vm-agent vm-runtime`" $value) $image.repository }}
  {{- $_ := set $container "image" (include "holdfast.image" $image) }}
  {{- $_ := set $container "resources" (include "holdfast.resources" (list $ $container.resources) | fromJson) }}
{{- end }}
{{- $_ := set $daemonSet.spec.template "metadata" (include "holdfast.podMetadata" (list . $daemonSet.spec.template.metadata) | fromJson) }}
{{- range $key, $value := $vm.nodeSelector }}
  {{- $_ := set $pod.nodeSelector $key $value }}
{{- end }}
{{- if hasKey $vm "tolerations" }}
  {{- $_ := set $pod "tolerations" $vm.tolerations }}
{{- end }}
{{- with $vm.imagePullSecrets }}
  {{- $_ := set $pod "imagePullSecrets" . }}
{{- end }}
{{- with $vm.kubeletDirectory }}
  {{- range $volume := $pod.volumes }}
    {{- if eq $volume.name "device-plugins" }}
      {{- $_ := set $volume.hostPath "path" (printf "%s/device-plugins" $vm.kubeletDirectory | clean) }}
    {{- end }}
  {{- end }}
{{- end }}
{{ toYaml $daemonSet }}
{{- /* In a member cluster, networkPolicy.egress may be that of the controller's cluster. */}}
{{- $policy := dict "root" . "labels" $daemonSet.spec.selector.matchLabels "egress" (and $vm.member (list dict)) }}
{{- include "holdfast.networkPolicy" (merge $policy (pick $daemonSet.metadata "name" "namespace")) }}
---
{{ .Files.Get "generated/vm.yaml" }}
{{- if $vm.member }}
---
{{ .Files.Get "generated/vm-member.yaml" }}
{{- else }}
---
{{ .Files.Get "generated/vm-deletion.yaml" }}
{{- if include "holdfast.namespaces" . }}
---
{{ .Files.Get "generated/vm-confined.yaml" }}
{{- /* For the events of a disk whose namespace is gone. */}}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "events") "verbs" (list "create" "patch")) }}
{{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-vm-events" "account" "holdfast" "rules" $rules "namespace" $daemonSet.metadata.namespace) }}
{{- /* Installations for the whole cluster keep the kubeconfigs of ComputeClusters there, and must not lose those clusters. */}}
{{- $rules = list (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get")) }}
{{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-vm-kubeconfigs" "account" "holdfast" "rules" $rules "namespace" .Release.Namespace) }}
{{- /* Temporal and the last replicas stay on a drained or tainted node for as long as a pod there waits for VM disks. */}}
{{- if and (include "holdfast.protectsPods" .) (not (include "holdfast.admissionIsInController" .)) }}
{{- $rules = list (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "get")) }}
{{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-vm-holds" "account" "holdfast-admission" "rules" $rules "namespace" $daemonSet.metadata.namespace) }}
{{- end }}
{{- if eq (include "holdfast.temporalKind" .) "trial" }}
{{- $rules = list (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" (list "holdfast-temporal-0") "verbs" (list "get" "patch" "delete")) }}
{{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-vm-temporal" "account" "holdfast" "rules" $rules "namespace" .Release.Namespace) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
