/**
 * Registers APIServices for custom resources (k8s: crdregistration). One is created with the first
 * CRD that serves a group version, and deleted with the last. APIServices that others created are
 * left alone.
 */
import { apiServiceName, AUTOMANAGED_LABEL, customApiService } from '../registry';
import { DEFINITIONS, type DefinitionSummary } from './definitions';
import { keyOf, kindOf, watch, type Controller, type ControllerContext } from './framework';

const API_SERVICES = kindOf('apiregistration.k8s.io/v1', 'APIService', 'apiservices');

export function apiServices({ client, lister }: ControllerContext): Controller {
  const needing = lister(DEFINITIONS).index('apiService', serviceNamesOf);
  return {
    watches: [
      watch(DEFINITIONS, serviceNamesOf),
      watch(API_SERVICES, (service) => [keyOf(service)]),
    ],
    workers: 1,
    async reconcile(name) {
      const [definition] = needing(name);
      const present = lister(API_SERVICES).get(name);
      if (definition !== undefined && present === undefined) {
        const version = name.slice(0, name.indexOf('.'));
        const service = customApiService({ group: definition.spec.group, version });
        await client.create(API_SERVICES, service);
      }
      if (definition === undefined && present?.metadata.labels?.[AUTOMANAGED_LABEL] === 'true') {
        const { resourceVersion } = present.metadata;
        await client.delete(API_SERVICES, present, { preconditions: { resourceVersion } });
      }
    },
  };
}

function serviceNamesOf({ spec, servedVersions }: DefinitionSummary): readonly string[] {
  return servedVersions.map((version) => apiServiceName({ group: spec.group, version }));
}
