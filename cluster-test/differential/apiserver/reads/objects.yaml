# The kinds that get several objects and a history. Each key is a collection, and its manifests are
# used in turn. Together they give every selectable field at least two values.
definitions:
  - metadata: { name: widgets.example.com }
    spec:
      group: example.com
      scope: Namespaced
      names: { plural: widgets, kind: Widget }
      versions:
        - name: v1
          served: true
          storage: true
          selectableFields:
            - jsonPath: .spec.color
            - jsonPath: .spec.size
            - jsonPath: .spec.shiny
            - jsonPath: .spec.owner.team
          schema: &schema
            openAPIV3Schema:
              type: object
              properties:
                spec:
                  type: object
                  properties:
                    color: { type: string }
                    size: { type: integer }
                    shiny: { type: boolean }
                    shape: { type: string, default: round }
                    owner: { type: object, properties: { team: { type: string, nullable: true } } }
        - name: v2
          served: true
          storage: false
          selectableFields: [{ jsonPath: .spec.shape }, { jsonPath: .spec.size }]
          schema:
            openAPIV3Schema:
              type: object
              properties:
                spec:
                  type: object
                  properties:
                    size: { type: integer }
                    shape: { type: string, default: round }
  - metadata: { name: gadgets.example.com }
    spec:
      group: example.com
      scope: Cluster
      names: { plural: gadgets, kind: Gadget }
      versions:
        - name: v1
          served: true
          storage: true
          selectableFields: [{ jsonPath: .spec.color }]
          schema: *schema
collections:
  /api/v1/namespaces/$NS/pods:
    - spec: { containers: &containers [{ name: main, image: app }] }
    - spec: { containers: *containers, nodeName: a, restartPolicy: Never, hostNetwork: true }
      status: { phase: Running, podIP: 10.1.0.1, podIPs: [{ ip: 10.1.0.1 }, { ip: 'fd00::1' }] }
    - spec: { containers: *containers, schedulerName: other, serviceAccountName: robot }
      status: { nominatedNodeName: b }
    - spec: { containers: *containers, nodeName: b, restartPolicy: OnFailure }
      status: { phase: Failed, podIPs: [{ ip: 10.1.0.2 }] }
  /api/v1/namespaces/$NS/secrets:
    - {}
    - { type: example.com/token }
    - { type: 'a,b=c\d' }
  /api/v1/nodes:
    - {}
    - spec: { unschedulable: true }
  /api/v1/namespaces/$NS/events:
    - involvedObject: { namespace: $NS }
    - involvedObject:
        apiVersion: v1
        kind: Pod
        namespace: $NS
        name: a
        uid: u1
        resourceVersion: '7'
        fieldPath: spec.containers{main}
      reason: Pulled
      type: Normal
      source: { component: kubelet }
    - involvedObject: { apiVersion: apps/v1, kind: Deployment, namespace: $NS, name: b, uid: u2 }
      reason: Back off
      type: Warning
      reportingComponent: example.com/operator
    - involvedObject: { kind: Pod, namespace: $NS, name: b }
      source: { component: scheduler }
      reportingComponent: kubelet
  /apis/example.com/v1/namespaces/$NS/widgets:
    - &widget { apiVersion: example.com/v1, kind: Widget }
    - { <<: *widget, spec: { color: red, size: 0, shiny: false, owner: { team: null } } }
    - { <<: *widget, spec: { color: 'a,b=c\d', size: -3, shiny: true, owner: { team: é } } }
    - { <<: *widget, spec: { color: '', size: 21000000, shape: flat, owner: { team: ' ops' } } }
  /apis/example.com/v1/gadgets:
    - &gadget { apiVersion: example.com/v1, kind: Gadget }
    - { <<: *gadget, spec: { color: red } }
    - { <<: *gadget, spec: { color: blue } }
