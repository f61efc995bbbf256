/** The parts of an API server that the control routes work on. */
import type { Scheduler } from '../../base/async/scheduler';
import type { Clock } from '../../base/ports/clock';
import type { Kv } from '../../store/index';
import type { ResourceTable } from '../controllers';
import type { ApiServerLimits } from '../limits';
import type { Loopback } from '../loopback';
import type { Storages } from '../served-resources';
import type { ServiceResolver, WebhookClient } from '../webhook';

/** Given to `Control` by `createApiServer`. */
export interface ControlDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: ApiServerLimits;
  readonly kv: Kv;
  readonly keyPrefix: string;
  readonly storages: Storages;
  readonly resources: ResourceTable;
  readonly services: ServiceResolver;
  readonly webhooks: WebhookClient;
  /** Has a warning if an object needs a key that was removed from the configuration. */
  readonly encryption?: { readonly warning: string | undefined } | undefined;
  /** The server's own client, whose requests bypass faults and the request log. */
  readonly loopback: Loopback;
}
