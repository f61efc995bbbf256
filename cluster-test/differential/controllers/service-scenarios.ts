/** Scenarios for Services whose Endpoints a user writes. */
import { ENDPOINTS, PODS, SERVICES, type EndpointSubset } from '../../../apiserver/controllers';
import type { Random } from '../../../base/ports/random';
import {
  apply,
  LABELS,
  patch,
  PORTS,
  PROPAGATION_POLICIES,
  remove,
  template,
  together,
  type Step,
} from './scenario';

function subsetsOf(random: Random): readonly EndpointSubset[] {
  const ports = [
    { name: 'http', port: 8080 },
    { name: 'dns', port: 53, protocol: 'UDP' as const },
  ];
  const ready = [{ ip: '192.0.2.1' }, { ip: '192.0.2.2', hostname: 'second' }];
  return random.pick([
    [],
    [{ addresses: ready, ports }],
    [{ addresses: ready }],
    [{ notReadyAddresses: ready, ports: ports.slice(0, 1) }],
    [{ addresses: [{ ip: '2001:db8::1' }], notReadyAddresses: ready, ports }],
    ports.map((port, index) => ({ addresses: ready.slice(index), ports: [port] })),
  ]);
}

/** The Endpoints change, the Service gains and loses a selector, and both are deleted. */
export function* selectorlessService(random: Random): Iterable<Step> {
  const service = (): Step => {
    const external = { type: 'ExternalName', externalName: 'example.com' };
    const more = random.pick([{}, {}, { clusterIP: 'None' }, external]);
    return apply(SERVICES, { spec: { ports: PORTS, ...more } });
  };
  const endpoints = (): Step => {
    const skip = { 'endpointslice.kubernetes.io/skip-mirror': 'true' };
    const labels = random.pick([{}, {}, { team: 'shop' }, skip]);
    return apply(ENDPOINTS, { metadata: { labels }, subsets: subsetsOf(random) });
  };
  yield together(apply(PODS, { ...template('app:1') }), service(), endpoints());
  for (;;) {
    const choice = random.below(5);
    if (choice < 2) {
      yield endpoints();
    } else if (choice < 3) {
      yield remove(ENDPOINTS, 'Background');
    } else if (choice < 4) {
      // A headless Service without a selector requires two IP families, which a selector rules out.
      yield { ...patch(SERVICES, { selector: LABELS }), mayFail: true };
      yield patch(SERVICES, { selector: null });
    } else {
      yield remove(SERVICES, random.pick(PROPAGATION_POLICIES));
      yield service();
    }
  }
}
