/** `status.loadBalancer`, which Services and Ingresses share. */
import type { FeatureGates } from '../../../features';
import { listAt, textAt } from '../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import { canonicalIp, ipAddress, ipWarningsFor } from '../validation/addresses';
import { all, fields, textThat, type Check } from '../validation/check';
import { dnsSubdomain } from '../validation/formats';

/** A host name that is not an address. */
export const notAnAddress = textThat(
  (host) => canonicalIp(host) === undefined,
  'must be a DNS name, not an IP address',
);

/** One entry of `ingress`. */
export const ingressPoint = fields({ ip: ipAddress, hostname: all(dnsSubdomain, notAnAddress) });

/** Applies a check to `status.loadBalancer.ingress`. */
export function ingressPoints(ingress: Check): Check {
  return fields({ status: fields({ loadBalancer: fields({ ingress }) }) });
}

/** Warns of addresses that are not canonical. */
export function loadBalancerWarnings(found: JsonObject, gates: FeatureGates): readonly string[] {
  return listAt(found, 'status', 'loadBalancer', 'ingress').flatMap((point, i) =>
    ipWarningsFor(gates)(textAt(point, 'ip'), `status.loadBalancer.ingress[${i}]`),
  );
}

/** The addresses in the status, sorted, for a table cell. */
export function loadBalancerAddresses(object: KubernetesObject): readonly string[] {
  const ingress = listAt(object, 'status', 'loadBalancer', 'ingress');
  const addresses = ingress.map((each) => textAt(each, 'ip') || textAt(each, 'hostname'));
  return [...new Set(addresses)].filter(Boolean).sort();
}
