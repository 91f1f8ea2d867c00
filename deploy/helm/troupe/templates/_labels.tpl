{{- define "troupe.labels" -}}
{app.kubernetes.io/name: troupe, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}
