/** Valid objects of the networking kinds. */
import type { JsonObject } from '../../../../machinery/object';

const labels = { app: 'nginx' };

/** By resource. */
export const network: Readonly<Record<string, readonly JsonObject[]>> = {
  endpoints: [{ subsets: [{ addresses: [{ ip: '192.0.2.45' }], ports: [{ port: 9376 }] }] }, {}],
  endpointslices: [
    {
      addressType: 'IPv4',
      ports: [{ name: '', port: 9376, protocol: 'TCP', appProtocol: 'http' }],
      endpoints: [{ addresses: ['10.4.5.6'], conditions: { ready: true } }],
    },
    { addressType: 'FQDN', endpoints: [{ addresses: ['a.example.com'] }] },
  ],
  ingressclasses: [
    {
      spec: {
        controller: 'example.com/ingress-controller',
        parameters: {
          apiGroup: 'k8s.example.com',
          kind: 'IngressParameters',
          name: 'lb',
          scope: 'Cluster',
        },
      },
    },
  ],
  ingresses: [
    {
      spec: {
        ingressClassName: 'nginx-example',
        tls: [{ hosts: ['foo.bar.com'], secretName: 'tls' }],
        rules: [
          {
            host: '*.bar.com',
            http: {
              paths: [
                {
                  path: '/testpath',
                  pathType: 'Prefix',
                  backend: { service: { name: 'test', port: { number: 80 } } },
                },
              ],
            },
          },
        ],
      },
    },
    { spec: { defaultBackend: { service: { name: 'test', port: { name: 'http' } } } } },
  ],
  ipaddresses: [
    { metadata: { name: '10.0.0.1' }, spec: { parentRef: { resource: 'services', name: 'a' } } },
  ],
  networkpolicies: [
    { spec: { podSelector: {}, policyTypes: ['Ingress'] } },
    {
      spec: {
        podSelector: { matchLabels: { role: 'db' } },
        ingress: [
          {
            from: [
              { ipBlock: { cidr: '172.17.0.0/16', except: ['172.17.1.0/24'] } },
              { namespaceSelector: {}, podSelector: {} },
            ],
            ports: [{ port: 6379 }, { port: 32000, endPort: 32768 }],
          },
        ],
        egress: [{}],
      },
    },
  ],
  servicecidrs: [{ spec: { cidrs: ['10.96.0.0/16'] } }],
  services: [
    { spec: { selector: labels, ports: [{ port: 80, targetPort: 9376 }] } },
    { spec: { clusterIP: 'None', selector: labels } },
    { spec: { type: 'ExternalName', externalName: 'my.database.example.com' } },
    {
      spec: {
        type: 'NodePort',
        ports: [
          { name: 'http', port: 80, nodePort: 30007 },
          { name: 'dns', port: 53, protocol: 'UDP' },
          { name: 'dns-tcp', port: 53 },
        ],
      },
    },
    {
      spec: {
        type: 'LoadBalancer',
        ports: [{ port: 80 }],
        loadBalancerSourceRanges: ['130.211.204.1/32'],
        sessionAffinity: 'ClientIP',
      },
    },
  ],
};
