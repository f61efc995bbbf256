apiVersion: v1
kind: Namespace
metadata: { name: team }
---
apiVersion: v1
kind: ConfigMap
metadata: { namespace: team, name: settings }
---
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: team, name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: team-web } }
  template:
    metadata: { labels: { app: team-web } }
    spec: { containers: [{ name: web, image: shop/web:2.0 }] }
---
# These Pods outlast the Deployment.
apiVersion: apps/v1
kind: ReplicaSet
metadata: { namespace: default, name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: shop/web:2.0 }] }
