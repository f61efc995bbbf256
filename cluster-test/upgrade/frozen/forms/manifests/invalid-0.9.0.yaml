# What 0.9.0 stored on a durable server, and Kubernetes rejects.
apiVersion: v1
kind: Service
metadata: { name: one-node-port-for-two-ports, namespace: default }
spec:
  type: NodePort
  ports:
    - { name: a, port: 80, protocol: TCP, nodePort: 30101 }
    - { name: b, port: 81, protocol: UDP, nodePort: 30101 }
---
apiVersion: v1
kind: Service
metadata: { name: node-port-of-the-health-check, namespace: default }
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  healthCheckNodePort: 30102
  ports:
    - { name: a, port: 80, nodePort: 30102 }
---
# Its versions have equal schemas and different selectableFields.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: gadgets.invalid.example.com }
spec:
  group: invalid.example.com
  scope: Namespaced
  names: { plural: gadgets, kind: Gadget }
  versions:
    - name: v1
      served: true
      storage: true
      selectableFields: [{ jsonPath: .spec.color }]
      schema:
        openAPIV3Schema:
          type: object
          properties: { spec: { type: object, properties: { color: { type: string } } } }
    - name: v2
      served: true
      storage: false
      schema:
        openAPIV3Schema:
          type: object
          properties: { spec: { type: object, properties: { color: { type: string } } } }
