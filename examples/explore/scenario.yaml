manifests: [crd.yaml]
retryDelay: 1s
steps:
  - apply: site.yaml
  - patch: site/blog
    with: { spec: { image: 'nginx:1.28' } }
  - delete: site/blog
