# The schema keywords and CRD fields that custom.yaml leaves out.
keywords-crd:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: gadgets.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Cluster
    names: { plural: gadgets, kind: Gadget, listKind: GadgetList }
    versions:
      - name: v1
        served: true
        storage: true
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                x-kubernetes-validations:
                  - rule: "!has(self.namespace) || self.namespace != ''"
                    messageExpression: "'must not be empty'"
                    reason: FieldValueForbidden
                    fieldPath: .namespace
                properties:
                  namespace: { type: string }
                  enabled: { type: boolean }
                  count: { type: integer, format: int32, multipleOf: 2 }
                  ratio: { type: number, minimum: 0, exclusiveMinimum: true }
                  data: { type: string, format: byte, minLength: 1 }
                  timeout:
                    type: string
                    format: duration
                    default: 1m
                    x-kubernetes-validations: [{ rule: "self >= duration('1s')" }]
                  port:
                    x-kubernetes-int-or-string: true
                    anyOf: [{ type: integer }, { type: string }]
                  hosts:
                    type: array
                    minItems: 1
                    maxItems: 2
                    x-kubernetes-list-type: set
                    items: { type: string, format: hostname }
                  source:
                    type: object
                    minProperties: 1
                    x-kubernetes-map-type: atomic
                    oneOf: [{ required: [url] }, { required: [path] }]
                    properties:
                      url: { type: string, allOf: [{ format: uri }] }
                      path: { type: string, not: { enum: [/] } }
                  template:
                    type: object
                    x-kubernetes-embedded-resource: true
                    x-kubernetes-preserve-unknown-fields: true
gadget:
  apiVersion: $NS.example.com/v1
  kind: Gadget
  x-crd: keywords-crd
  spec:
    namespace: default
    enabled: true
    count: 2
    ratio: 0.5
    data: aGk=
    timeout: 30s
    port: 80
    hosts: [example.com]
    source: { url: 'https://example.com' }
    template: { apiVersion: v1, kind: ConfigMap, metadata: { name: inner, labels: { a: b } } }
webhook-crd:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: hooks.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Cluster
    names: { plural: hooks, kind: Hook }
    preserveUnknownFields: false
    conversion:
      strategy: Webhook
      webhook:
        conversionReviewVersions: [v1]
        clientConfig: { service: { namespace: default, name: convert, path: /convert, port: 443 } }
    versions:
      - name: v1
        served: true
        storage: true
        deprecated: true
        deprecationWarning: use something else
        additionalPrinterColumns: [{ name: Age, type: date, format: date, jsonPath: .spec.at }]
        schema: { openAPIV3Schema: { type: object } }
