/** The dependencies of admission plugins. */
import type { Scheduler } from '../../base/async/scheduler';
import type { MetricsRegistry } from '../../base/metrics';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { Authorizer } from '../auth';
import type { FeatureGates } from '../features';
import type { GroupResource, Json, JsonObject, KubernetesObject } from '../machinery/object';
import type { Storage } from '../storage';
import type { WebhookClient } from '../webhook';
import type { AdmissionAttributes } from './plugin';
import type { KindResolver } from './plugins/owner-permissions';
import type { ConfigurationCache } from './dynamic/configurations';

/** The objects that a binding wants: the one with a name, or else those that a selector matches. */
export interface ParameterQuery {
  readonly name?: string;
  readonly selector?: Json | undefined;
}

/**
 * Reads the objects of a kind, custom ones too; undefined if there is no such kind. The result may
 * hold more than the query asks for.
 */
export type ParameterReader = (
  kind: JsonObject,
  namespace: string,
  query?: ParameterQuery,
) => Promise<readonly KubernetesObject[] | undefined>;

/** What the plugins use of the server they are part of. The server sets the optional fields too. */
export interface AdmissionParts {
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly authorizer: Authorizer;
  readonly gates: FeatureGates;
  readonly clock: Clock;
  readonly random: Random;
  readonly readParameters: ParameterReader;
  readonly resourceOfKind: KindResolver;
  /** Whether a `paramKind` is served in its version. Without it, any version counts as served. */
  readonly isKindServed?: (kind: JsonObject) => boolean;
  readonly logger?: Logger;
  readonly scheduler?: Scheduler;
  readonly metrics?: MetricsRegistry;
  /** Calls webhooks. If absent, each call fails. */
  readonly webhooks?: WebhookClient | undefined;
  /** Skips a webhook that has no process behind it, with a warning to the client. */
  readonly skipSimulatedWebhooks?: boolean | undefined;
  /** The cached configurations. If absent, every write reads them from storage. */
  readonly configurations?: ConfigurationCache;
  /** Selects the writes that the server cannot run without. No webhook or policy sees them. */
  readonly isEssential?: (attributes: AdmissionAttributes) => boolean;
}
