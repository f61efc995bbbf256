apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: { name: shop }
spec:
  sourceRepos: ['https://git.example.com/*']
  destinations: [{ server: 'https://kubernetes.default.svc', namespace: shop-* }]
  clusterResourceWhitelist: [{ group: '*', kind: Namespace }]
  roles: [{ name: readers, policies: ['p, proj:shop:readers, applications, get, shop/*, allow'] }]
  syncWindows: [{ kind: allow, schedule: 0 22 * * *, duration: 1h, applications: ['*'] }]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: { name: shop }
spec:
  project: shop
  source:
    repoURL: https://charts.example.com
    chart: shop
    targetRevision: 1.2.3
    helm: { releaseName: shop, parameters: [{ name: replicas, value: '2' }] }
  destination: { server: 'https://kubernetes.default.svc', namespace: shop }
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    syncOptions: [CreateNamespace=true]
    retry: { limit: 5, backoff: { duration: 5s, factor: 2, maxDuration: 3m } }
  ignoreDifferences: [{ group: apps, kind: Deployment, jsonPointers: [/spec/replicas] }]
---
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: { name: shops }
spec:
  generators:
    - list: { elements: [{ cluster: one, url: 'https://one.example.com' }] }
    - matrix:
        generators:
          - clusters: { selector: { matchLabels: { stage: production } } }
          - git:
              repoURL: https://git.example.com/shops
              revision: main
              directories: [{ path: shops/* }]
  template:
    metadata: { name: 'shop-{{cluster}}' }
    spec:
      project: shop
      source: { repoURL: 'https://git.example.com/shop', path: deploy, targetRevision: HEAD }
      destination: { server: '{{url}}', namespace: shop }
