{{/* Not empty if the controller runs the hook provider `job`. */}}
{{- define "holdfast.hasJobHooks" -}}
{{- $providers := dig "providers" list (.Values.hooks | default dict) | join "," }}
{{- range regexFindAll `--hook-providers[= ]\S*` (join " " .Values.extraArgs) -1 }}
  {{- $providers = . }}
{{- end }}
{{- if regexMatch `\bjob\b` $providers }}true{{ end }}
{{- end }}

{{/* Not empty if fleets may use the Agones SDK. An unset value means off, if validate.yaml can check that none does. */}}
{{- define "holdfast.hasAgonesSdk" -}}
{{- $enabled := (.Values.agonesSdk).enabled }}
{{- if kindIs "bool" $enabled | ternary $enabled (include "holdfast.lacksLookup" .) }}true{{ end }}
{{- end }}
