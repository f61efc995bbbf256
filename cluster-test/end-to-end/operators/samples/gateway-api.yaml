apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: example }
spec: { controllerName: example.com/gateway }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: web }
spec:
  gatewayClassName: example
  listeners:
    - { name: http, port: 80, protocol: HTTP, allowedRoutes: { namespaces: { from: All } } }
    - name: https
      port: 443
      protocol: HTTPS
      hostname: '*.example.com'
      tls: { mode: Terminate, certificateRefs: [{ name: web-tls }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: shop }
spec:
  parentRefs: [{ name: web, sectionName: https }]
  hostnames: [shop.example.com]
  rules:
    - matches: [{ path: { type: PathPrefix, value: /cart }, method: GET }]
      filters:
        - type: RequestHeaderModifier
          requestHeaderModifier: { add: [{ name: x-shop, value: a }] }
      backendRefs:
        [{ name: cart, port: 8080, weight: 9 }, { name: cart-next, port: 8080, weight: 1 }]
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: GRPCRoute
metadata: { name: stock }
spec:
  parentRefs: [{ name: web }]
  rules:
    - matches: [{ method: { service: shop.Stock, method: Get } }]
      backendRefs: [{ name: stock, port: 9000 }]
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: TCPRoute
metadata: { name: database }
spec: { parentRefs: [{ name: web }], rules: [{ backendRefs: [{ name: database, port: 5432 }] }] }
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: TLSRoute
metadata: { name: pass }
spec:
  parentRefs: [{ name: web }]
  hostnames: [pass.example.com]
  rules: [{ backendRefs: [{ name: pass, port: 443 }] }]
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: UDPRoute
metadata: { name: names }
spec: { parentRefs: [{ name: web }], rules: [{ backendRefs: [{ name: names, port: 53 }] }] }
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: { name: secrets }
spec:
  from: [{ group: gateway.networking.k8s.io, kind: Gateway, namespace: web }]
  to: [{ group: '', kind: Secret }]
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: BackendTLSPolicy
metadata: { name: cart }
spec:
  targetRef: { group: '', kind: Service, name: cart }
  tls: { hostname: cart.example.com, caCertRefs: [{ group: '', kind: ConfigMap, name: roots }] }
