/** Warnings about Services (k8s: pkg/api/service/warnings.go). */
import { objectAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import { ipWarnings } from '../../validation/addresses';
import { isUnset } from '../../validation/check';
import { cidrWarnings } from '../../validation/cidrs';
import { warningsAt } from '../../validation/lists';

/** The deprecated predecessor of {@link TOPOLOGY_MODE}. */
export const TOPOLOGY_HINTS = 'service.kubernetes.io/topology-aware-hints';

/** The annotation that enables topology-aware routing. */
export const TOPOLOGY_MODE = 'service.kubernetes.io/topology-mode';

/** Fields that are ignored, deprecated or not canonical. */
export function serviceWarnings(service: KubernetesObject): readonly string[] {
  const spec = objectAt(service, 'spec');
  const has = (field: string): boolean => !isUnset(spec[field]);
  const isExternalName = spec['type'] === 'ExternalName';
  const warnings: string[] = [];
  if (service.metadata.annotations?.[TOPOLOGY_HINTS] !== undefined) {
    warnings.push(
      `annotation ${TOPOLOGY_HINTS} is deprecated, please use ${TOPOLOGY_MODE} instead`,
    );
  }
  if (spec['clusterIP'] === 'None') {
    const ignored = ['loadBalancerIP', 'externalIPs'].filter(has);
    if (spec['sessionAffinity'] !== 'None') ignored.push('SessionAffinity');
    warnings.push(...ignored.map((field) => `spec.${field} is ignored for headless services`));
  } else if (has('externalIPs')) {
    warnings.push(
      isExternalName
        ? 'spec.externalIPs is ignored when spec.type is "ExternalName"'
        : 'spec.externalIPs is deprecated and may no longer be implemented in some clusters',
    );
  }
  if (!isExternalName && has('externalName')) {
    warnings.push('spec.externalName is ignored when spec.type is not "ExternalName"');
  }
  if (spec['trafficDistribution'] === 'PreferClose') {
    warnings.push('spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"');
  }
  return [
    ...warnings,
    ...warningsAt(service, 'spec.externalIPs', ipWarnings),
    ...warningsAt(service, 'spec.loadBalancerIP', ipWarnings),
    ...warningsAt(service, 'spec.loadBalancerSourceRanges', cidrWarnings),
  ];
}
