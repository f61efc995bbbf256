apiVersion: v1
kind: Service
metadata:
  name: {{ include "keelson.name" . | quote }}
  labels: {{ include "keelson.labels" . }}
spec:
  selector: {{ include "keelson.labels" . }}
  ports: [{ name: client, port: 2379 }]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "keelson.name" . }}-headless
  labels: {{ include "keelson.labels" . }}
spec:
  clusterIP: None
  # Members must find each other before any is ready.
  publishNotReadyAddresses: true
  selector: {{ include "keelson.labels" . }}
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }, { name: metrics, port: 2381 }]
