/** Which ports of a Service share a node port. Only requested numbers are compared. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import type { Step, Suite } from '../cases/case';
import { casesOf, NAMESPACE, post } from './steps';

const SERVICES = `${NAMESPACE}/services`;
const TCP = { name: 'tcp', protocol: 'TCP', port: 53 };
const UDP = { name: 'udp', protocol: 'UDP', port: 53 };
const SHARED = /"nodePort":(\d+)\b.*"nodePort":\1\b/s;
const DISTINCT = /"nodePort":(\d+)\b.*"nodePort":(?!\1\b)/s;

function service(name: string, ports: readonly JsonObject[], type = 'NodePort'): JsonObject {
  return { metadata: { name }, spec: { type, ports } };
}

function put(name: string, ports: readonly JsonObject[], ...expect: RegExp[]): Step {
  return { method: 'PUT', path: `${SERVICES}/${name}`, body: service(name, ports), expect };
}

/** The suite of node ports. */
export const SERVICE_SUITE: Suite = {
  name: 'node ports',
  setup: [],
  cases: casesOf('service node ports', {
    'a create shares one, and a PUT without numbers keeps it': [
      post(SERVICES, service('a', [{ ...TCP, nodePort: 30_021 }, UDP]), SHARED),
      put('a', [TCP, UDP], SHARED),
    ],
    'a PUT that creates shares one': [put('b', [{ ...TCP, nodePort: 30_022 }, UDP], SHARED)],
    'an added port gets its own': [
      post(SERVICES, service('c', [{ ...TCP, nodePort: 30_023 }])),
      put('c', [TCP, UDP], DISTINCT),
    ],
    'a change of type gives each its own': [
      post(SERVICES, service('d', [TCP, UDP], 'ClusterIP')),
      put('d', [{ ...TCP, nodePort: 30_024 }, UDP], DISTINCT),
    ],
    'a port does not inherit a number that another requests': [
      post(SERVICES, service('e', [{ ...TCP, nodePort: 30_025 }, UDP])),
      put('e', [{ ...TCP, nodePort: 30_025 }, UDP], DISTINCT),
    ],
  }),
};
