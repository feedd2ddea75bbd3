{{- /* Checks that values.schema.json cannot express. */}}
{{- $_ := required "image.repository is required: build and push the image with the Dockerfile or `npm run image -- --push REGISTRY`" .Values.image.repository }}

{{- if not .Values.temporal.address }}
  {{- if include "holdfast.usesTls" . }}
    {{- fail "temporal.tls and temporal.apiKey need temporal.address: the trial Temporal supports neither" }}
  {{- end }}
  {{- /* `helm upgrade --set ...` drops the earlier values, and would move open rollouts to an empty Temporal. */}}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace "holdfast" | dig "metadata" "annotations" "holdfast.dev/temporal-address" "" }}
    {{- fail (printf "temporal.address is empty, but this release uses the Temporal at %s: pass your values again, or uninstall first to switch to the trial Temporal" .) }}
  {{- end }}
{{- end }}

{{- if and .Values.deleteProtection (semverCompare "<1.30.0-0" .Capabilities.KubeVersion.Version) }}
  {{- fail "deleteProtection needs Kubernetes 1.30 or newer" }}
{{- end }}

{{- range .Values.hookKinds }}
  {{- if regexMatch `^secrets\.[^.]+=` . }}
    {{- fail "hookKinds may not include Secrets, because HookRuns show what a hook reads" }}
  {{- end }}
{{- end }}
