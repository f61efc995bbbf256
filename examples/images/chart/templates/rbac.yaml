apiVersion: v1
kind: ServiceAccount
metadata:
  name: greeter
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: greeter
rules:
  - { apiGroups: [example.com], resources: [greetings], verbs: [list, watch] }
  - { apiGroups: [example.com], resources: [greetings/status], verbs: [patch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: greeter
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: greeter }
subjects:
  - { kind: ServiceAccount, name: greeter, namespace: {{ .Release.Namespace }} }
