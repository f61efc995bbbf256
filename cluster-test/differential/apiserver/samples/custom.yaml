# Controllers write a CRD's status at their own pace, so only its creation is compared.
crd:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: widgets.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Namespaced
    names: { plural: widgets, singular: widget, kind: Widget, shortNames: [wd], categories: [toys] }
    conversion: { strategy: None }
    versions:
      - name: v1
        served: true
        storage: true
        selectableFields: [{ jsonPath: .spec.color }]
        additionalPrinterColumns: [{ name: Size, type: integer, jsonPath: .spec.size, priority: 1 }]
        subresources:
          status: {}
          scale: { specReplicasPath: .spec.size, statusReplicasPath: .status.size }
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                required: [color]
                properties:
                  color: { type: string, enum: [red, blue] }
                  size: { type: integer, minimum: 0, maximum: 10, default: 1 }
                  owner:
                    type: string
                    maxLength: 10
                    pattern: ^[a-z]+$
                    x-kubernetes-validations: [{ rule: self == oldSelf, message: is immutable }]
                  since: { type: string, format: date-time, nullable: true }
                  limit: { x-kubernetes-int-or-string: true }
                  tags: { type: object, additionalProperties: { type: string } }
                  extra: { type: object, x-kubernetes-preserve-unknown-fields: true }
                  ports:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                    items:
                      { type: object, required: [name], properties: { name: { type: string } } }
              status: { type: object, properties: { size: { type: integer } } }
widget:
  apiVersion: $NS.example.com/v1
  kind: Widget
  x-crd: crd
  x-selectors: [spec.color=red, spec.size=2]
  metadata: { labels: { app: web } }
  spec:
    color: red
    size: 2
    owner: jane
    since: '2015-01-01T00:00:00Z'
    limit: 50%
    tags: { a: b }
    extra: { any: [1] }
    ports: [{ name: http }]
  status: { size: 1 }
crd-converted:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: gadgets.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Cluster
    names: { plural: gadgets, kind: Gadget, listKind: Gadgets }
    conversion:
      strategy: Webhook
      webhook:
        conversionReviewVersions: [v1]
        clientConfig: { service: { namespace: $NS, name: absent, path: /convert } }
    versions:
      - {
          name: v1,
          served: true,
          storage: true,
          deprecated: true,
          deprecationWarning: old,
          schema: { openAPIV3Schema: { type: object } },
        }
