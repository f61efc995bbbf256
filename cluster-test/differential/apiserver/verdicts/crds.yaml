gadget:
  - create: { spec: { count: 2147483647 } }
    causes:
      - spec.count Invalid
  - create: { spec: { timeout: 1d, source: { url: '*' } } }
  - create: { spec: { namespace: '' } }
    causes:
      - spec.namespace Forbidden
  - update: { spec: { template: { metadata: { namespace: A, generation: -1 } } } }
    causes:
      - spec.template.metadata.generation Invalid
      - spec.template.metadata.namespace Invalid
webhook-crd:
  - create: { spec: { preserveUnknownFields: true } }
    causes:
      - spec.conversion.strategy Invalid
      - spec.preserveUnknownFields Invalid
  - create: { spec: { conversion: { strategy: None } } }
    causes:
      - spec.conversion.conversionReviewVersions Forbidden
      - spec.conversion.webhookClientConfig Forbidden
