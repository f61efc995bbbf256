/** The fields of an APIService that aggregation uses. */
import type { HttpsTrust } from '../../base/ports/https-client';
import type { Registration } from '../http';
import { isTrueAt, numberAt, objectsAt, textAt, valueAt } from '../machinery/fields';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { decodeCaBundle, serviceReferenceOf, type ServiceReference } from '../webhook';

/** The server behind an APIService. */
export interface Backend {
  readonly group: string;
  readonly version: string;
  readonly service: ServiceReference;
  readonly trust: HttpsTrust;
}

/** Returns undefined for a local APIService. */
export function backendOf({ spec }: KubernetesObject): Backend | undefined {
  const service = valueAt(spec, 'service');
  if (service === undefined) return undefined;
  return {
    group: textAt(spec, 'group'),
    version: textAt(spec, 'version'),
    service: serviceReferenceOf(service),
    trust: {
      caBundle: decodeCaBundle(textAt(spec, 'caBundle')),
      insecureSkipVerify: isTrueAt(spec, 'insecureSkipTLSVerify'),
    },
  };
}

/** The APIService's place in discovery. */
export function registrationOf({ spec }: KubernetesObject): Registration {
  return {
    group: textAt(spec, 'group'),
    version: textAt(spec, 'version'),
    groupPriority: numberAt(spec, 'groupPriorityMinimum') ?? 0,
    versionPriority: numberAt(spec, 'versionPriority') ?? 0,
  };
}

/** The stored `Available` condition; empty before the first check. */
export function availableCondition(apiService: KubernetesObject): JsonObject {
  const conditions = objectsAt(apiService, 'status', 'conditions');
  return conditions.find(({ type }) => type === 'Available') ?? {};
}
