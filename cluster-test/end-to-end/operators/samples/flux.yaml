apiVersion: source.toolkit.fluxcd.io/v1beta2
kind: GitRepository
metadata: { name: shop }
spec: { url: 'https://git.example.com/shop', interval: 1m0s, ref: { branch: main }, timeout: 60s }
---
apiVersion: source.toolkit.fluxcd.io/v1beta2
kind: OCIRepository
metadata: { name: shop }
spec: { url: 'oci://registry.example.com/shop', interval: 5m, ref: { semver: '>= 1.0.0' } }
---
apiVersion: source.toolkit.fluxcd.io/v1beta2
kind: HelmRepository
metadata: { name: charts }
spec: { url: 'https://charts.example.com', interval: 10m }
---
apiVersion: source.toolkit.fluxcd.io/v1beta2
kind: HelmChart
metadata: { name: shop }
spec:
  chart: shop
  version: 1.x
  interval: 5m
  sourceRef: { kind: HelmRepository, name: charts }
---
apiVersion: source.toolkit.fluxcd.io/v1beta2
kind: Bucket
metadata: { name: files }
spec: { bucketName: files, endpoint: minio.example.com, interval: 5m, provider: generic }
---
apiVersion: kustomize.toolkit.fluxcd.io/v1beta2
kind: Kustomization
metadata: { name: shop }
spec:
  interval: 10m
  path: ./deploy
  prune: true
  sourceRef: { kind: GitRepository, name: shop }
  dependsOn: [{ name: base }]
  healthChecks: [{ apiVersion: apps/v1, kind: Deployment, name: shop, namespace: shop }]
  postBuild: { substitute: { stage: production } }
---
apiVersion: helm.toolkit.fluxcd.io/v2beta1
kind: HelmRelease
metadata: { name: shop }
spec:
  interval: 5m
  chart: { spec: { chart: shop, version: 1.x, sourceRef: { kind: HelmRepository, name: charts } } }
  install: { remediation: { retries: 3 } }
  values: { replicas: 2, ingress: { hosts: [example.com] } }
---
apiVersion: image.toolkit.fluxcd.io/v1beta1
kind: ImageRepository
metadata: { name: shop }
spec: { image: registry.example.com/shop, interval: 1m }
---
apiVersion: image.toolkit.fluxcd.io/v1beta1
kind: ImagePolicy
metadata: { name: shop }
spec: { imageRepositoryRef: { name: shop }, policy: { semver: { range: 1.x } } }
---
apiVersion: image.toolkit.fluxcd.io/v1beta1
kind: ImageUpdateAutomation
metadata: { name: shop }
spec:
  interval: 30m
  sourceRef: { kind: GitRepository, name: shop }
  git: { commit: { author: { name: robot, email: robot@example.com } }, push: { branch: main } }
  update: { path: ./deploy, strategy: Setters }
---
apiVersion: notification.toolkit.fluxcd.io/v1beta1
kind: Provider
metadata: { name: chat }
spec: { type: slack, channel: general, secretRef: { name: token } }
---
apiVersion: notification.toolkit.fluxcd.io/v1beta1
kind: Alert
metadata: { name: shop }
spec:
  providerRef: { name: chat }
  eventSeverity: error
  eventSources: [{ kind: Kustomization, name: '*' }]
---
apiVersion: notification.toolkit.fluxcd.io/v1beta1
kind: Receiver
metadata: { name: push }
spec:
  type: github
  events: [ping, push]
  secretRef: { name: token }
  resources: [{ kind: GitRepository, name: shop }]
