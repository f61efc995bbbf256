apiVersion: networking.istio.io/v1beta1
kind: Gateway
metadata: { name: web }
spec:
  selector: { istio: ingressgateway }
  servers:
    - port: { number: 443, name: https, protocol: HTTPS }
      hosts: ['*.example.com']
      tls: { mode: SIMPLE, credentialName: web-tls }
---
apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata: { name: shop }
spec:
  hosts: [shop.example.com]
  gateways: [web]
  http:
    - match: [{ uri: { prefix: /cart } }, { headers: { x-test: { exact: a } } }]
      route:
        - { destination: { host: cart, subset: v1, port: { number: 80 } }, weight: 90 }
        - { destination: { host: cart, subset: v2 }, weight: 10 }
      retries: { attempts: 3, perTryTimeout: 2s }
      fault: { delay: { fixedDelay: 5s, percentage: { value: 0.1 } } }
---
apiVersion: networking.istio.io/v1beta1
kind: DestinationRule
metadata: { name: cart }
spec:
  host: cart
  trafficPolicy:
    loadBalancer: { consistentHash: { httpCookie: { name: user, ttl: 0s } } }
    outlierDetection: { consecutive5xxErrors: 7, interval: 5m, baseEjectionTime: 15m }
  subsets: [{ name: v1, labels: { version: v1 } }, { name: v2, labels: { version: v2 } }]
---
apiVersion: networking.istio.io/v1beta1
kind: ServiceEntry
metadata: { name: payment }
spec:
  hosts: [payment.example.org]
  location: MESH_EXTERNAL
  resolution: DNS
  ports: [{ number: 443, name: https, protocol: TLS }]
---
apiVersion: networking.istio.io/v1beta1
kind: Sidecar
metadata: { name: default }
spec: { egress: [{ hosts: [./*, istio-system/*] }] }
---
apiVersion: networking.istio.io/v1beta1
kind: WorkloadEntry
metadata: { name: old }
spec: { address: 10.0.0.7, labels: { app: old }, serviceAccount: old }
---
apiVersion: networking.istio.io/v1beta1
kind: WorkloadGroup
metadata: { name: old }
spec:
  metadata: { labels: { app: old } }
  template: { ports: { http: 8080 }, serviceAccount: old }
  probe: { periodSeconds: 5, httpGet: { path: /healthz, port: 8080 } }
---
apiVersion: networking.istio.io/v1beta1
kind: ProxyConfig
metadata: { name: all }
spec: { concurrency: 2, image: { imageType: distroless } }
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: { name: filter }
spec:
  workloadSelector: { labels: { app: cart } }
  configPatches:
    - applyTo: HTTP_FILTER
      match: { context: SIDECAR_INBOUND, listener: { portNumber: 8080 } }
      patch: { operation: INSERT_BEFORE, value: { name: example.filter, typed_config: { a: 1 } } }
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: { name: cart }
spec:
  selector: { matchLabels: { app: cart } }
  action: ALLOW
  rules:
    - from: [{ source: { principals: [cluster.local/ns/default/sa/web] } }]
      to: [{ operation: { methods: [GET], paths: [/cart*] } }]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: { name: users }
spec:
  { jwtRules: [{ issuer: 'https://login.example.com', jwksUri: 'https://login.example.com/keys' }] }
---
apiVersion: security.istio.io/v1beta1
kind: PeerAuthentication
metadata: { name: default }
spec: { mtls: { mode: STRICT }, portLevelMtls: { '8080': { mode: DISABLE } } }
---
apiVersion: telemetry.istio.io/v1alpha1
kind: Telemetry
metadata: { name: traces }
spec: { tracing: [{ randomSamplingPercentage: 10, providers: [{ name: zipkin }] }] }
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata: { name: login }
spec:
  url: oci://registry.example.com/login:1
  phase: AUTHN
  pluginConfig: { realm: shop }
---
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: { name: mesh }
spec: { profile: default, meshConfig: { accessLogFile: /dev/stdout } }
