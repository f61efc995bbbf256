apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: widgets }
webhooks:
  - name: widgets.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { service: { namespace: system, name: webhook-service } }
    rules:
      [{ apiGroups: [example.com], apiVersions: [v1], resources: [widgets], operations: [CREATE] }]
