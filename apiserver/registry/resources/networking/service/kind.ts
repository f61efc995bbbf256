/** Services: their defaults, preparation, validation and warnings put together. */
import { pathField } from '../../../../machinery/field-selector';
import { textAt } from '../../../../machinery/fields';
import type { JsonObject } from '../../../../machinery/object';
import type { GatedKind } from '../../builtin-kind';
import type { Fill } from '../../defaults/fill';
import * as fill from '../../defaults/fill';
import { withLegacyAddresses } from '../../validation/addresses';
import { always } from '../../validation/change';
import {
  all,
  each,
  fields,
  forbidden,
  forbiddenIfSet,
  isUnset,
  oneOf,
  when,
} from '../../validation/check';
import { ingressPoint, ingressPoints, loadBalancerWarnings } from '../load-balancer';
import { serviceDefaults } from './defaults';
import { servicePrinter } from './printer';
import { updatedService } from './update';
import { serviceValidation } from './validation';
import { serviceWarnings } from './warnings';

const hasIp = ({ ip }: JsonObject): boolean => !isUnset(ip);
const isLoadBalancer = (service: JsonObject): boolean =>
  textAt(service, 'spec', 'type') === 'LoadBalancer';

const ipMode = all(
  when(hasIp, fields({ ipMode: oneOf('Proxy', 'VIP') })),
  when(
    (point) => !hasIp(point),
    fields({ ipMode: forbiddenIfSet('may not be specified when `ip` is not set') }),
  ),
);

const statusErrors = always(
  when(isLoadBalancer, ingressPoints(each(ingressPoint, ipMode))),
  when(
    (service) => !isLoadBalancer(service),
    ingressPoints(forbidden("may only be used when `spec.type` is 'LoadBalancer'")),
  ),
);

/** Old clients send `clusterIP` alone. */
const listClusterIp: Fill = (spec) =>
  isUnset(spec['clusterIP'])
    ? spec
    : fill.absent({ clusterIPs: [textAt(spec, 'clusterIP')] })(spec);

const completeSpec = fill.ofObject(
  fill.inside(
    'spec',
    listClusterIp,
    fill.when(({ type }) => type === 'ExternalName', fill.without('internalTrafficPolicy')),
  ),
);

/** Cluster IPs and node ports are allocated afterwards, by `ServiceClaims`. */
export const serviceKind: GatedKind = (gates) => ({
  group: '',
  kind: 'Service',
  shortNames: ['svc'],
  categories: ['all'],
  keySegment: 'services/specs',
  nameRule: gates.isEnabled('RelaxedServiceNameValidation') ? 'dnsLabel' : 'dns1035Label',
  allowCreateOnUpdate: true,
  returnsDeletedObject: true,
  defaults: serviceDefaults,
  prepare: (service, old) =>
    completeSpec(old === undefined ? service : updatedService(service, old)),
  initialStatus: () => ({ loadBalancer: {} }),
  validateStatusUpdate: withLegacyAddresses(gates, statusErrors),
  warnings: (service) => serviceWarnings(service, gates),
  validate: serviceValidation(gates),
  statusWarnings: (service) => loadBalancerWarnings(service, gates),
  selectableFields: [pathField('spec.clusterIP'), pathField('spec.type')],
  printer: servicePrinter,
});
