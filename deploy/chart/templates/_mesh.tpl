{{/*
The pod metadata, as JSON, that leaves a pod's ports out of Istio and Linkerd. Takes all ports on which the pod listens.
A strict mesh resets calls from the API server, and calls to a pod's address. The pod keeps its proxy for its own calls.
*/}}
{{- define "holdfast.portsOutsideMesh" -}}
{{- $annotations := dict "traffic.sidecar.istio.io/excludeInboundPorts" (join "," .) "config.linkerd.io/skip-inbound-ports" (join "," .) }}
{{- /* Without this label, Istio's other proxies would still send their mutual TLS to these ports. */}}
{{- dict "annotations" $annotations "labels" (dict "security.istio.io/tlsMode" "disabled") | toJson }}
{{- end }}

{{/* Takes annotations in order of precedence, and returns them as JSON. Lists of ports are joined, not replaced. */}}
{{- define "holdfast.mergeAnnotations" -}}
{{- $merged := dict }}
{{- range $annotations := . }}
  {{- range $key, $value := $annotations }}
    {{- if not (hasKey $merged $key) }}
      {{- $_ := set $merged $key $value }}
    {{- else if regexMatch `^(traffic.sidecar.istio.io/exclude(In|Out)boundPorts|config.linkerd.io/skip-(in|out)bound-ports)$` $key }}
      {{- $_ := set $merged $key (printf "%s,%s" (get $merged $key) $value | nospace | splitList "," | compact | uniq | join ",") }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toJson $merged }}
{{- end }}
