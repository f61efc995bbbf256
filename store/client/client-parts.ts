/** What the forms of the store give their `StoreClient`, besides a connection and a clock. */
import type { Logger } from '../../base/ports/logger';
import type { AbortableKvClient } from '../wire';
import type { LockTracker } from './leases';

export interface ClientParts {
  /** Reaches every member, if the connection stays with one. */
  readonly cluster?: AbortableKvClient;
  readonly lockTracker?: LockTracker | undefined;
  readonly logger?: Pick<Logger, 'warn'>;
}
