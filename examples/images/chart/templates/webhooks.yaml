apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: greeter
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: greeter
spec:
  issuerRef: { name: greeter }
  secretName: greeter-tls
  dnsNames:
    - greeter.{{ .Release.Namespace }}.svc
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: greeter
  annotations:
    cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/greeter
webhooks:
  - name: greetings.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig:
      service: { namespace: {{ .Release.Namespace }}, name: greeter, path: /admit }
    rules:
      - apiGroups: [example.com]
        apiVersions: [v2]
        resources: [greetings]
        operations: [CREATE, UPDATE]
