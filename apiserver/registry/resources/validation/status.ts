/**
 * What may be written through `/status`: numbers that can be true together, and addresses that are
 * some. k8s: Validate…StatusUpdate of apps, core and networking.
 */
import { forbiddenField } from '../../../machinery/field-error';
import type { KubernetesObject } from '../../../machinery/object';
import { listAt, textAt } from '../fields';
import { ipAddress } from './addresses';
import { each, fields, type FieldErrors } from './check';
import { dnsSubdomain } from './formats';

type StatusCheck = (object: KubernetesObject) => FieldErrors;

function together(...checks: readonly StatusCheck[]): StatusCheck {
  return (object) => checks.flatMap((check) => check(object));
}

const addresses = each(fields({ ip: ipAddress, hostname: dnsSubdomain }));
const balancer: StatusCheck = ({ status }) =>
  addresses(listAt(status, 'loadBalancer', 'ingress'), 'status.loadBalancer.ingress');

const onlyBalanced: StatusCheck = ({ spec, status }) => {
  const isBalanced = textAt(spec, 'type') === 'LoadBalancer';
  if (isBalanced || listAt(status, 'loadBalancer', 'ingress').length === 0) return [];
  const detail = "may only be used when `spec.type` is 'LoadBalancer'";
  return [forbiddenField('status.loadBalancer.ingress', detail)];
};

/** By resource. */
export const statusValidations: Readonly<Record<string, StatusCheck>> = {
  ingresses: balancer,
  services: together(onlyBalanced, balancer),
};
