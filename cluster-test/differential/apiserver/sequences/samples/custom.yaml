# The custom resources that the sweep's samples leave out: one without defaults or subresources, in
# two versions, and one with defaults in its status and in an embedded object.
crate-crd:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: crates.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Namespaced
    names: { plural: crates, kind: Crate }
    versions:
      - name: v1
        served: true
        storage: true
        schema: &schema
          openAPIV3Schema:
            type: object
            properties:
              size: { type: integer }
              notes: { type: array, items: { type: string } }
              free: { type: object, x-kubernetes-preserve-unknown-fields: true }
              template: &embedded
                type: object
                x-kubernetes-embedded-resource: true
                x-kubernetes-preserve-unknown-fields: true
              status: { type: object, properties: { phase: { type: string } } }
      - { name: v2, served: true, storage: false, deprecated: true, schema: *schema }
crate:
  apiVersion: $NS.example.com/v1
  kind: Crate
  x-crd: crate-crd
  size: 1
  notes: [a]
  free: { list: [1], map: { a: b } }
  template:
    apiVersion: v1
    kind: Pod
    metadata: { name: p, creationTimestamp: '2015-01-01T00:00:00Z', labels: { a: b } }
  status: { phase: Full }
barrel-crd:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  x-dry-run: true
  metadata: { name: barrels.$NS.example.com }
  spec:
    group: $NS.example.com
    scope: Namespaced
    names: { plural: barrels, kind: Barrel }
    versions:
      - name: v1
        served: true
        storage: true
        subresources: { status: {} }
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                default: {}
                properties:
                  wood: { type: string, default: oak }
                  parts: { type: array, items: *embedded }
                  hoops:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                    items:
                      type: object
                      required: [name]
                      properties: { name: { type: string }, size: { type: integer, default: 1 } }
              status:
                type: object
                default: { phase: Empty }
                properties:
                  phase: { type: string }
                  marks: { type: array, x-kubernetes-list-type: set, items: { type: string } }
barrel:
  apiVersion: $NS.example.com/v1
  kind: Barrel
  x-crd: barrel-crd
  spec:
    wood: ash
    hoops: [{ name: top, size: 2 }, { name: bottom }]
    parts: [{ apiVersion: v1, kind: Secret, metadata: { name: s, finalizers: [example.com/a] } }]
  status: { phase: Full, marks: [a, b] }
