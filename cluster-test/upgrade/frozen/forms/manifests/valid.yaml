# What a release stores for the upgrade tests. The last one is not canonical today.
apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data: { greeting: grüß dich, empty: '' }
binaryData: { blob: AAH/ }
---
apiVersion: v1
kind: Secret
metadata: { name: password }
stringData: { password: secret }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: NodePort, selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Widget, plural: widgets }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            size: { type: integer, default: 3, x-kubernetes-validations: [{ rule: self > 0 }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: once }
spec:
  template:
    spec: { restartPolicy: Never, containers: [{ name: main, image: busybox }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  paused: false
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { hostNetwork: false, containers: [{ name: main, image: nginx }] }
