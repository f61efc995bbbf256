clusterrole:
  - create: { aggregationRule: { clusterRoleSelectors: null } }
    causes:
      - aggregationRule.clusterRoleSelectors Required
csr:
  - create: { metadata: { name: 'a:b' } }
    result: { spec: { username: admin } }
  - create: { spec: { signerName: kubernetes.io/legacy-unknown, usages: [any, any] } }
    causes:
      - spec.signerName Invalid
      - spec.usages[1] Duplicate
subjectaccessreview:
  - create: { metadata: { name: a } }
    causes:
      - metadata Invalid
  - create: { spec: { resourceAttributes: { fieldSelector: { rawSelector: null } } } }
    causes:
      - spec.resourceAttributes.fieldSelector.requirements Required
