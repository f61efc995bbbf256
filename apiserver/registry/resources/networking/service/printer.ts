/** The columns of Services. k8s: pkg/printers/internalversion. */
import { listAt, objectAt, textAt } from '../../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import {
  column,
  countAt,
  joined,
  labelsText,
  none,
  printer,
  scalarText,
  wide,
} from '../../printers/columns';
import { loadBalancerAddresses } from '../load-balancer';

/** Type, addresses and ports; the selector is a wide column. */
export const servicePrinter = printer(
  [column('Type'), column('Cluster-IP'), column('External-IP'), column('Port(s)')],
  (service) => [
    textAt(service, 'spec', 'type'),
    textAt(listAt(service, 'spec', 'clusterIPs')[0]) ||
      textAt(service, 'spec', 'clusterIP') ||
      none,
    externalAddress(service),
    joined(listAt(service, 'spec', 'ports').map(portText)),
  ],
  [wide('Selector')],
  (service) => [labelsText(objectAt(service, 'spec', 'selector'))],
);

function externalAddress(service: KubernetesObject): string {
  const own = listAt(service, 'spec', 'externalIPs').map(scalarText);
  switch (textAt(service, 'spec', 'type')) {
    case 'LoadBalancer': {
      const all = [...loadBalancerAddresses(service), ...own];
      return all.length === 0 ? '<pending>' : all.join(',');
    }
    case 'ExternalName':
      return textAt(service, 'spec', 'externalName');
    default:
      return joined(own);
  }
}

function portText(port: Json): string {
  const node = countAt(port, 'nodePort');
  const number = String(countAt(port, 'port'));
  const mapped = node > 0 ? `${number}:${String(node)}` : number;
  return `${mapped}/${textAt(port, 'protocol')}`;
}
