service:
  apiVersion: v1
  kind: Service
  x-selectors: [spec.type=ClusterIP, spec.clusterIP=None]
  x-gated: { PreferSameTrafficDistribution: [spec.trafficDistribution] }
  metadata:
    annotations:
      service.kubernetes.io/topology-mode: Auto
      service.kubernetes.io/topology-aware-hints: Auto
  spec:
    type: ClusterIP
    clusterIP: 10.96.0.77
    clusterIPs: [10.96.0.77]
    ipFamilies: [IPv4]
    ipFamilyPolicy: SingleStack
    selector: { app: web }
    ports:
      - { name: http, port: 80, targetPort: web, protocol: TCP, appProtocol: http }
      - { name: dns, port: 81, targetPort: 5353 }
    sessionAffinity: ClientIP
    sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } }
    internalTrafficPolicy: Local
    trafficDistribution: PreferSameZone
    publishNotReadyAddresses: true
service-balancer:
  apiVersion: v1
  kind: Service
  spec:
    type: LoadBalancer
    ports: [{ port: 443, nodePort: 30010 }]
    externalTrafficPolicy: Local
    healthCheckNodePort: 30020
    allocateLoadBalancerNodePorts: true
    loadBalancerClass: example.com/balancer
    loadBalancerIP: 192.0.2.1
    loadBalancerSourceRanges: [192.0.2.0/24]
  status:
    loadBalancer:
      ingress:
        - { ip: 192.0.2.1, ipMode: Proxy, ports: [{ port: 443, protocol: TCP }] }
        - { hostname: balancer.example.com }
    conditions: &conditions
      - {
          type: Custom,
          status: 'True',
          reason: Done,
          message: done,
          lastTransitionTime: '2015-01-01T00:00:00Z',
        }
service-node-port:
  apiVersion: v1
  kind: Service
  spec: { type: NodePort, ports: [{ port: 80 }] }
service-headless:
  apiVersion: v1
  kind: Service
  spec: { clusterIP: None, ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack }
service-external:
  apiVersion: v1
  kind: Service
  spec: { type: ExternalName, externalName: db.example.com, externalIPs: [192.0.2.1] }
endpoints:
  apiVersion: v1
  kind: Endpoints
  subsets:
    - addresses: [{ ip: 192.0.2.1, hostname: a, nodeName: one, targetRef: { name: web } }]
      notReadyAddresses: [{ ip: 192.0.2.2 }]
      ports: [{ name: http, port: 80, protocol: TCP, appProtocol: http }, { name: dns, port: 53 }]
endpointslice:
  apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: IPv4
  endpoints:
    - addresses: [192.0.2.1]
      conditions: { ready: true }
      hostname: a
      nodeName: one
      zone: east
      hints: { forZones: [{ name: east }], forNodes: [{ name: one }] }
  ports: [{ name: http, port: 80, protocol: TCP, appProtocol: http }, { port: 81 }]
endpointslice-ipv6:
  apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: IPv6
  endpoints: [{ addresses: ['2001:db8::1'] }]
endpointslice-fqdn:
  apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: FQDN
  endpoints: [{ addresses: [db.example.com] }]
ingress:
  apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: { annotations: { kubernetes.io/ingress.class: nginx } }
  spec:
    ingressClassName: nginx
    defaultBackend: { resource: { apiGroup: example.com, kind: Bucket, name: assets } }
    tls: [{ hosts: ['*.example.com'], secretName: tls }]
    rules:
      - host: www.example.com
        http:
          paths:
            - {
                path: /a,
                pathType: Prefix,
                backend: { service: { name: web, port: { number: 80 } } },
              }
            - {
                path: /b,
                pathType: ImplementationSpecific,
                backend: { service: { name: web, port: { name: http } } },
              }
  status:
    loadBalancer: { ingress: [{ ip: 192.0.2.1, hostname: a.example.com, ports: [{ port: 80 }] }] }
ingressclass:
  apiVersion: networking.k8s.io/v1
  kind: IngressClass
  x-selectors: [metadata.namespace=]
  metadata: { annotations: { ingressclass.kubernetes.io/is-default-class: 'true' } }
  spec:
    controller: example.com/ingress
    parameters: { apiGroup: example.com, kind: Config, name: a, scope: Namespace, namespace: b }
networkpolicy:
  apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec:
    podSelector: { matchExpressions: [{ key: app, operator: In, values: [web] }] }
    policyTypes: [Ingress, Egress]
    ingress:
      - ports: [{ protocol: TCP, port: 80, endPort: 90 }]
        from: [{ podSelector: { matchLabels: { app: a } }, namespaceSelector: {} }]
    egress:
      - ports: [{ port: dns }]
        to: [{ ipBlock: { cidr: 192.0.2.0/24, except: [192.0.2.128/25] } }]
ipaddress:
  apiVersion: networking.k8s.io/v1
  kind: IPAddress
  metadata: { name: 192.0.2.9 }
  spec: { parentRef: { group: example.com, resource: gateways, namespace: a, name: b } }
servicecidr:
  apiVersion: networking.k8s.io/v1
  kind: ServiceCIDR
  spec: { cidrs: [192.0.2.0/24, '2001:db8::/112'] }
  status: { conditions: *conditions }
