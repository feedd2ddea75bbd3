{{- /* Checks that values.schema.json cannot express. */}}
{{- if include "holdfast.hasController" . }}
  {{- $_ := required "image.repository is required: build and push the image with `npm run image -- --push REGISTRY`" .Values.image.repository }}
  {{- if and (.Values.vm).enabled (not .Values.hookSecrets) }}
    {{- fail "vm.enabled needs hookSecrets: VMs require the controller to read Secrets in all namespaces, and hooks run with its permissions" }}
  {{- end }}
{{- end }}

{{- /* Otherwise the controller would lose its permissions for the Agones SDK, and the fleet would get no new pods. */}}
{{- if and (include "holdfast.hasController" .) (not (kindIs "bool" (.Values.agonesSdk).enabled)) (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "gamedeployments.tkex.tencent.com") }}
  {{- range (lookup "tkex.tencent.com/v1alpha1" "GameDeployment" "" "").items }}
    {{- if dig "spec" "fleet" "agonesSdk" false . }}
      {{- fail (printf "agonesSdk.enabled is not set, but the fleet %s/%s uses the Agones SDK: set agonesSdk.enabled=true, or false to give such fleets no new pods" .metadata.namespace .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Older CRDs drop new fields, such as the size of a canary, from the manifests of a client that does not validate. */}}
{{- if and (include "holdfast.hasController" .) (not .Values.crds.install) }}
  {{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "gamedeployments.tkex.tencent.com" }}
  {{- $installed := dig "metadata" "annotations" "app.kubernetes.io/version" "" $crd }}
  {{- if and (regexMatch `^\d+\.\d+\.\d+$` $installed) (semverCompare (printf "<%s" .Chart.AppVersion) $installed) }}
    {{- fail (printf "crds.install is false, and the installed CRDs are those of %s: upgrade them to %s first, such as with `kubectl apply --server-side --force-conflicts -f crds/generated`" $installed .Chart.AppVersion) }}
  {{- end }}
{{- end }}

{{- if or (.Values.vm).enabled (.Values.vm).member }}
  {{- if eq .Release.Namespace "holdfast-vm-system" }}
    {{- fail "the chart creates the namespace holdfast-vm-system: install the release in another one, such as holdfast-system" }}
  {{- end }}
{{- end }}

{{- $temporalKind := include "holdfast.temporalKind" . }}
{{- $postgresSecret := (.Values.temporal.postgres).secretName }}
{{- if and (eq $temporalKind "external") $postgresSecret }}
  {{- fail "set either temporal.address or temporal.postgres.secretName, not both" }}
{{- end }}
{{- if and (include "holdfast.runsTemporal" .) (include "holdfast.usesTls" .) }}
  {{- fail "temporal.tls and temporal.apiKey need temporal.address: the chart makes the certificates of its own Temporal" }}
{{- end }}

{{- /* `helm upgrade --set ...` drops the earlier values, and would move open rollouts to an empty Temporal. */}}
{{- if eq $temporalKind "trial" }}
  {{- with include "holdfast.installedController" . | fromJson | dig "metadata" "annotations" "holdfast.dev/temporal-address" "" }}
    {{- fail (printf "temporal.address is empty, as is temporal.postgres.secretName, but this release uses the Temporal at %s: pass your values again, or uninstall first to switch to the trial Temporal" .) }}
  {{- end }}
{{- end }}

{{- /* Otherwise the Job that creates the tables would wait without a message. */}}
{{- if and (eq $temporalKind "postgres") (not (include "holdfast.lacksLookup" .)) }}
  {{- $data := (lookup "v1" "Secret" .Release.Namespace $postgresSecret).data | default dict }}
  {{- range list "host" "dbname" "user" "password" }}
    {{- if not (hasKey $data .) }}
      {{- fail (printf "temporal.postgres.secretName: the Secret %s/%s is missing, or lacks the key %s. It needs host, dbname, user and password" $.Release.Namespace $postgresSecret .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* `helm upgrade --set ...` drops the earlier values, and nothing might be left to run the controller's Deployment. */}}
{{- if and (lookup "apps/v1" "StatefulSet" .Release.Namespace "holdfast" | dig "spec" "replicas" 0) (ne (include "holdfast.deploymentMode" .) "replace") }}
  {{- fail "this release runs with deployments.mode=replace: pass your values again, or scale statefulset/holdfast to 0 and start the native Deployment controller first" }}
{{- end }}

{{- if include "holdfast.hasDashboard" . }}
  {{- $_ := required "dashboard.publicUrl is required: set it to the address of the login proxy" .Values.dashboard.publicUrl }}
{{- end }}

{{- if include "holdfast.hasAllocator" . }}
  {{- if and (include "holdfast.allocatorUses" (list . "clientAuth")) (not (include "holdfast.allocatorUses" (list . "tls"))) }}
    {{- fail "without allocator.tls.enabled no client can be checked: to admit every caller, also set allocator.clientAuth.enabled=false" }}
  {{- end }}
  {{- if has "holdfast-allocator" (append .Values.allocator.namespaces .Release.Namespace) }}
    {{- fail "the namespace holdfast-allocator is only for the allocator's Leases: use others for the release and in allocator.namespaces" }}
  {{- end }}
  {{- /* Otherwise Helm would fail at the RoleBinding, halfway through. `--create-namespace` acts after this check. */}}
  {{- if not (include "holdfast.lacksLookup" .) }}
    {{- range without .Values.allocator.namespaces .Release.Namespace }}
      {{- if ne (lookup "v1" "Namespace" "" . | dig "status" "phase" "") "Active" }}
        {{- fail (printf "allocator.namespaces: the namespace %s does not exist, or is being deleted: create it, or remove it from the list" .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if regexMatch `"(--namespaces[="]|HOLDFAST_NAMESPACES")` (toJson (list .Values.extraArgs .Values.extraEnv)) }}
  {{- fail "extraArgs and extraEnv may not set --namespaces: use the value `namespaces`, which also limits the roles, webhooks and policies" }}
{{- end }}

{{- range .Values.hookKinds }}
  {{- if regexMatch `^secrets\.[^.]+=` . }}
    {{- fail "hookKinds may not include Secrets, because HookRuns show what a hook reads" }}
  {{- end }}
{{- end }}

{{- if include "holdfast.admissionPlugins" . }}
  {{- $tls := (.Values.admission).tls | default dict }}
  {{- $caSources := len (compact (list $tls.caBundle $tls.certManagerCertificate)) }}
  {{- if and $tls.secretName (ne $caSources 1) }}
    {{- fail "admission.tls.secretName needs exactly one of admission.tls.caBundle and admission.tls.certManagerCertificate" }}
  {{- else if and $caSources (not $tls.secretName) }}
    {{- fail "admission.tls.caBundle and admission.tls.certManagerCertificate need admission.tls.secretName" }}
  {{- end }}
  {{- $port := include "holdfast.admissionPort" . }}
  {{- if (.Values.admission).hostNetwork }}
    {{- if .Values.singleNode }}
      {{- fail "admission.hostNetwork needs the admission server's own pods: set singleNode=false, or admission.hostNetwork=false" }}
    {{- end }}
    {{- range list $port (include "holdfast.admissionMetricsPort" .) }}
      {{- if has . (list "10248" "10249" "10250" "10255" "10256") }}
        {{- fail (printf "admission.port: with admission.hostNetwork the server listens on %s and the next port, but the kubelet or kube-proxy has %s: choose another, such as 9443" $port .) }}
      {{- end }}
    {{- end }}
    {{- if and .Values.networkPolicy.enabled .Values.networkPolicy.admissionFrom }}
      {{- fail "networkPolicy.admissionFrom has no effect with admission.hostNetwork: remove it, and limit admission.port in the nodes' firewall" }}
    {{- end }}
    {{- /* Otherwise the upgrade would stop an old pod, and the API server would refuse the new one. */}}
    {{- $level := lookup "v1" "Namespace" "" .Release.Namespace | dig "metadata" "labels" "pod-security.kubernetes.io/enforce" "privileged" }}
    {{- if ne $level "privileged" }}
      {{- fail (printf "admission.hostNetwork is forbidden by the Pod Security level %s: run `kubectl label --overwrite namespace %s pod-security.kubernetes.io/enforce=privileged`" $level .Release.Namespace) }}
    {{- end }}
  {{- else if eq $port "10251" }}
    {{- fail "admission.port may not be 10251, which serves the metrics" }}
  {{- end }}
{{- end }}
