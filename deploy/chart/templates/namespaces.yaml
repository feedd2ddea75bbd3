{{- /* What only an installation for a list of namespaces has, and the checks of that list. */}}
{{- with include "holdfast.namespaces" . }}
{{- $listed := splitList "," . }}
{{- $confined := ($.Files.Get "generated/rules.yaml" | fromYaml).confined }}

{{- if eq (include "holdfast.deploymentMode" $) "replace" }}
  {{- fail "namespaces cannot be combined with deployments.mode=replace, because nothing would run the Deployments of other namespaces: use opt-in" }}
{{- end }}
{{- range ($.Values.allocator).namespaces }}
  {{- if not (has . $listed) }}
    {{- fail (printf "allocator.namespaces: %s is not in namespaces, so it has no fleets: add it there, or remove it here" .) }}
  {{- end }}
{{- end }}
{{- if not (include "holdfast.lacksLookup" $) }}
  {{- /* Otherwise Helm would fail at a Role, halfway through. `--create-namespace` acts after this check. */}}
  {{- range without $listed $.Release.Namespace }}
    {{- if ne (lookup "v1" "Namespace" "" . | dig "status" "phase" "") "Active" }}
      {{- fail (printf "namespaces: the namespace %s does not exist, or is being deleted: create it, or remove it from the list" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* A namespace must not leave with something that only the controller can end safely. */}}
{{- with include "holdfast.installedController" $ | fromJson }}
  {{- $args := (first .spec.template.spec.containers).args }}
  {{- $before := join " " $args | regexFind "--namespaces=\\S+" | trimPrefix "--namespaces=" }}
  {{- /* The empty name makes `lookup` search all namespaces. */}}
  {{- range $namespace := splitList "," $before }}
    {{- if not (has $namespace $listed) }}
      {{- $scope := dict "namespace" $namespace "listed" $listed "confined" $confined }}
      {{- if has "--vms" $args }}{{ include "holdfast.refuseLeavingVms" $scope }}{{ end }}
      {{- if has "--deployments=opt-in" $args }}{{ include "holdfast.refuseLeavingDeployments" $scope }}{{ end }}
      {{- include "holdfast.refuseLeavingUpdates" $scope }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $own := concat $confined.ownNamespace (empty (include "holdfast.runsTemporal" $) | ternary list $confined.builtInTemporal) }}
{{- include "holdfast.boundRole" (dict "root" $ "name" "holdfast-own-pods" "account" "holdfast" "rules" $own "namespace" $.Release.Namespace) }}
{{- if eq (lookup "v1" "Namespace" "" $confined.bcsNamespace | dig "status" "phase" "") "Active" }}
  {{- include "holdfast.boundRole" (dict "root" $ "name" "holdfast-bcs-locks" "account" "holdfast" "rules" $confined.bcsLocks "namespace" $confined.bcsNamespace) }}
{{- end }}

{{- range $confined.rolePolicies }}{{ include "holdfast.confinedPolicy" (list $ .) }}{{ end }}

{{- range $confined.warningPolicy }}
{{- with .spec.matchConstraints }}
  {{- $_ := set . "namespaceSelector" (dict "matchExpressions" (list (dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" $listed))) }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
