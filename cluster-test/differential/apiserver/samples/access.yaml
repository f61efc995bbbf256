role:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  rules: [{ apiGroups: [apps], resources: [deployments], resourceNames: [web], verbs: [get] }]
clusterrole:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  rules: [{ nonResourceURLs: [/healthz], verbs: [get] }]
  aggregationRule: { clusterRoleSelectors: [{ matchLabels: { aggregate: here } }] }
rolebinding:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: reader }
  subjects:
    - { apiGroup: rbac.authorization.k8s.io, kind: User, name: jane }
    - { kind: ServiceAccount, name: robot }
clusterrolebinding:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: { kind: ClusterRole, name: reader }
  subjects:
    - { kind: Group, name: staff }
    - { apiGroup: '', kind: ServiceAccount, name: robot, namespace: a }
csr:
  apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  x-selectors: [spec.signerName=example.com/signer]
  spec:
    request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIWk1JR0FBZ0VBTUI0eERqQU1CZ05WQkFvTUJYTjBZV1ptTVF3d0NnWURWUVFEREFOaGJtNHdXVEFUQmdjcWhrak9QUUlCQmdncWhrak9QUU1CQndOQ0FBVGIvVzh4aDhTb0ZkSjRpTWRuUkZnbVhYTXlGdjl2VlRyb04ydmpPUmt4bEo1dlVzcW9oR0R2eGxZc3dDZFVJZmVmWk1wZ0ZTU2QvejdMUWlIREpJdDNvQUF3Q2dZSUtvWkl6ajBFQXdJRFNBQXdSUUloQUtaOTY1MGFDS041N2dIaXpGWEVGYWt5dTMxbkZ6V3V5U0s2bTFXRnIyZVJBaUFZbU9lZjBCMUZjUGZLL25CVHdxSlF5cnIxMGtTcGc5a3ZLaFFNSTh1dEhBPT0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
    signerName: example.com/signer
    expirationSeconds: 3600
    usages: [client auth]
    username: other
  status:
    conditions:
      - { type: Failed, status: 'True', reason: Broken, lastUpdateTime: '2015-01-01T00:00:00Z' }
      - { type: Custom, status: 'False' }
subjectaccessreview:
  apiVersion: authorization.k8s.io/v1
  kind: SubjectAccessReview
  x-dry-run: true
  metadata: { name: '' }
  spec:
    user: jane
    resourceAttributes:
      verb: list
      resource: pods
      namespace: a
      fieldSelector: { rawSelector: a=b }
      labelSelector: { requirements: [{ key: a, operator: In, values: [b] }] }
localsubjectaccessreview:
  apiVersion: authorization.k8s.io/v1
  kind: LocalSubjectAccessReview
  x-dry-run: true
  metadata: { name: '' }
  spec: { groups: [staff], resourceAttributes: { verb: get, resource: pods, namespace: $NS } }
selfsubjectaccessreview:
  apiVersion: authorization.k8s.io/v1
  kind: SelfSubjectAccessReview
  x-dry-run: true
  metadata: { name: '' }
  spec: { nonResourceAttributes: { verb: get, path: /healthz } }
selfsubjectreview:
  apiVersion: authentication.k8s.io/v1
  kind: SelfSubjectReview
  x-dry-run: true
tokenreview:
  apiVersion: authentication.k8s.io/v1
  kind: TokenReview
  x-dry-run: true
  spec: { token: alice }
