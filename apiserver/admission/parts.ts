/** The dependencies of admission plugins. */
import type { MetricsRegistry } from '../../base/metrics';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { Authorizer } from '../auth';
import type { GroupResource, JsonObject, KubernetesObject } from '../machinery/object';
import type { Storage } from '../storage';
import type { WebhookClient } from '../webhook';
import type { AdmissionAttributes } from './plugin';
import type { KindResolver } from './plugins/owner-permissions';
import type { ConfigurationCache } from './dynamic/configurations';

/** Reads the objects of a kind, custom ones too; undefined if there is no such kind. */
export type ParameterReader = (
  kind: JsonObject,
  namespace: string,
) => Promise<readonly KubernetesObject[] | undefined>;

/** What the plugins use of the server they are part of. The server sets the optional fields too. */
export interface AdmissionParts {
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly authorizer: Authorizer;
  readonly clock: Clock;
  readonly random: Random;
  readonly readParameters: ParameterReader;
  readonly resourceOfKind: KindResolver;
  readonly logger?: Logger;
  readonly metrics?: MetricsRegistry;
  /** Without it, webhooks are skipped with a warning to the client. */
  readonly webhooks?: WebhookClient | undefined;
  /** Without it, every write reads the configurations. */
  readonly configurations?: ConfigurationCache;
  /** Selects the writes that the server cannot run without. No webhook or policy sees them. */
  readonly isEssential?: (attributes: AdmissionAttributes) => boolean;
}
