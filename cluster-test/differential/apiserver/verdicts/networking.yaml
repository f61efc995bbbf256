service:
  - update: { spec: { type: ExternalName, externalName: a.example.com } }
    result: { spec: { clusterIP: null, ipFamilies: null, internalTrafficPolicy: null } }
  - update: { spec: { type: NodePort } }
    result: { spec: { externalTrafficPolicy: Cluster } }
  - update: { spec: { type: LoadBalancer } }
    result: { spec: { allocateLoadBalancerNodePorts: true } }
  - update: { spec: { clusterIP: 10.96.0.78 } }
    causes:
      - spec.clusterIPs[0] Invalid
  - update: { spec: { ipFamilyPolicy: PreferDualStack } }
    result: { spec: { ipFamilies: [IPv4] } }
  - create: { spec: { healthCheckNodePort: 30001 } }
    causes:
      - spec.healthCheckNodePort Invalid
  - create: { spec: { externalName: a } }
    warning: 'spec.externalName is ignored'
service-balancer:
  - update: { spec: { loadBalancerClass: other, healthCheckNodePort: 30021 } }
    causes:
      - spec.loadBalancerClass Invalid
      - spec.healthCheckNodePort Forbidden
  - update: { spec: { type: ClusterIP, loadBalancerSourceRanges: null } }
    result: { spec: { healthCheckNodePort: null }, status: { loadBalancer: { ingress: null } } }
  - update: { spec: { externalTrafficPolicy: Cluster } }
    result: { spec: { healthCheckNodePort: null } }
  - status: { loadBalancer: { ingress: [{ hostname: 192.0.2.1, ipMode: VIP }] } }
    causes:
      - status.loadBalancer.ingress[0].hostname Invalid
      - status.loadBalancer.ingress[0].ipMode Forbidden
  - status: { loadBalancer: { ingress: [{ ip: '2001:DB8::1' }] } }
    warning: 'RFC 5952'
service-node-port:
  - create:
      { metadata: { annotations: { service.beta.kubernetes.io/load-balancer-source-ranges: '' } } }
    causes:
      - metadata.annotations[service.beta.kubernetes.io/load-balancer-source-ranges] Forbidden
service-headless:
  - create: { spec: { sessionAffinity: ClientIP } }
    warning: 'ignored for headless services'
service-external:
  - update: { spec: { type: ClusterIP, externalIPs: null, ports: [{ port: 80 }] } }
    result: { spec: { ipFamilies: [IPv4] } }
endpoints:
  - create: { subsets: [{ addresses: [{ ip: 127.0.0.1 }] }] }
    causes:
      - subsets[0].addresses[0].ip Invalid
endpointslice:
  - update: { metadata: { labels: { a: b } } }
    result: { metadata: { generation: 2 } }
  - create: { ports: [{ port: 1 }, { port: 2 }], addressType: IPv6 }
    causes:
      - ports[1].name Duplicate
      - endpoints[0].addresses Invalid
ingress:
  - create: { spec: { ingressClassName: null } }
    warning: "please use 'spec.ingressClassName'"
  - create: { spec: null }
    causes:
      - spec Invalid
ingressclass:
  - create: { spec: { parameters: { scope: null, namespace: null } } }
    result: { spec: { parameters: { scope: Cluster } } }
networkpolicy:
  - create:
      { spec: { egress: [{ to: [{ ipBlock: { cidr: '::/0', except: ['2001:db8::/32'] } }] }] } }
ipaddress:
  - create: { metadata: { name: '2001:db8:0::1' } }
    causes:
      - metadata.name Invalid
servicecidr:
  - update: { spec: { cidrs: [192.0.2.0/24] } }
    causes:
      - spec.cidrs Invalid
