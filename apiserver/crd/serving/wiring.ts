/** Wires custom resources into one API server: their storage, and the parts that list them. */
import type { Scheduler } from '../../../base/async/scheduler';
import type { MetricsRegistry } from '../../../base/metrics';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { CACHE_LEVEL } from '../../cacher';
import type { ResourceTable } from '../../controllers';
import type { DiscoveryEndpoint, OpenapiEndpoint } from '../../http';
import { objectAt } from '../../machinery/fields';
import type { SelectableField } from '../../machinery/field-selector';
import { apiVersionOf, type JsonObject, type KubernetesObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { BuiltinTypes } from '../../schema';
import {
  servedResource,
  sharedFields,
  type Storages,
  type StoreOptions,
} from '../../served-resources';
import type { WebhookClient } from '../../webhook';
import { ConversionWebhooks } from '../registry';
import { CustomResources } from './custom-resources';
import { customDocuments } from './openapi-documents';
import { metricsPruner } from './prune-metrics';

/** The parts of the server that custom resources are built from or appear in. */
export interface Surroundings {
  /** The built-in resources. */
  readonly definitions: readonly ResourceDefinition[];
  readonly storages: Storages;
  readonly types: BuiltinTypes;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  readonly webhooks: WebhookClient;
  readonly readApiFile: (name: string) => string;
  readonly forStores: StoreOptions;
  readonly discovery: DiscoveryEndpoint;
  readonly openapi: OpenapiEndpoint;
  readonly resources: ResourceTable;
}

/** Creates the service, which does nothing until it is run. */
export function customResourcesOf(parts: Surroundings): CustomResources {
  const { definitions, storages, types, forStores, resources } = parts;
  const builtin = new Set(definitions.map(apiVersionOf));
  const shared = { kubernetesVersion: types.kubernetesVersion, schemas: sharedSchemas(parts) };
  const documentsOf = customDocuments(shared);
  const served = (): readonly ResourceDefinition[] => resources.served();
  const pruneMetrics = metricsPruner(parts.metrics, served);
  const custom: CustomResources = new CustomResources({
    types,
    flow: parts.scheduler.flow(CACHE_LEVEL, 'served CRDs'),
    clock: parts.clock,
    logger: parts.logger,
    conversionCache: forStores.conversionCache,
    conversionWebhooks: new ConversionWebhooks({ ...parts, random: forStores.random }),
    definitions: storages.of({
      group: 'apiextensions.k8s.io',
      resource: 'customresourcedefinitions',
    }),
    isBuiltin: (groupVersion) => builtin.has(groupVersion),
    open: (resource, versions, formOf) =>
      storages.open(
        resource,
        sharedFields(versions).map((field) => presentField(field, formOf)),
      ),
    serve: (definition, shared) => servedResource(definition, shared, forStores),
    changed: (name, versions) => {
      resources.replace(name, versions);
      parts.discovery.replaceResources(served);
      parts.openapi.replaceCustom(() => documentsOf(custom.select(served())));
      pruneMetrics();
    },
  });
  return custom;
}

/** Selects on the defaulted object, since a default may be newer than the stored one (K24). */
function presentField(
  field: SelectableField,
  formOf: (object: KubernetesObject) => KubernetesObject,
): SelectableField {
  if (field.name.startsWith('metadata.')) return field;
  return { ...field, valueOf: (object) => field.valueOf(formOf(object)) };
}

/** The schemas of a built-in document that has Scale and metadata, read when first needed. */
function sharedSchemas({ types, readApiFile }: Surroundings): () => JsonObject {
  const file = types.openapi.find(({ path }) => path === 'apis/apps/v1')?.file ?? '';
  let schemas: JsonObject | undefined;
  return () => {
    schemas ??= objectAt(JSON.parse(readApiFile(file)) as JsonObject, 'components', 'schemas');
    return schemas;
  };
}
