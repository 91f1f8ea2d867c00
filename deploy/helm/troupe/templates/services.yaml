# The seeds. No node is ready before it has joined, so this name lists all of them.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "troupe.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "troupe.labels" . }}
  ports:
    - {name: troupe, port: 7400}
---
# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "troupe.labels" . }}
spec:
  selector: {{ include "troupe.labels" . }}
  ports:
    - {name: troupe, port: 7400}
    - {name: http, port: 8400}
