{{- $live := lookup "v1" "Secret" .Release.Namespace "password" }}
apiVersion: v1
kind: Secret
metadata: {name: password}
data:
  kept: {{ if $live }}{{ $live.data.kept }}{{ else }}{{ randAlphaNum 24 | b64enc }}{{ end }}
  random: {{ randAlphaNum 24 | b64enc }}
