/** What a connection needs of its server. */
import type { Link } from '../../../base/ports/network';
import type { ClientMemory } from '../../client-memory';
import type { Tap } from '../access/tap';
import type { ServerBody } from '../messages';
import type { ConnectionAccess } from './connection-access';
import type { ConnectionLoad } from './connection-load';
import type { LinkOrigin } from './link-origin';
import type { StateGate } from './state-gate';
import type { ServedStore } from './watch-source';

export interface ServerContext {
  /** For watches, which a guard authorizes. Requests get their store from `access`. */
  readonly store: Pick<ServedStore, 'localRevision' | 'currentRevision' | 'openWatch' | 'turns'>;
  readonly access: ConnectionAccess;
  readonly gate?: StateGate | undefined;
  readonly memory: ClientMemory;
  readonly origin: LinkOrigin;
  readonly load?: ConnectionLoad | undefined;
  /** Set if faults may reach this client. */
  tap?: Tap | undefined;
  /** The first message of each connection. */
  hello(): ServerBody;
  isStopping(): boolean;
  /** The connection is gone. */
  onGone(): void;
  /** Called when a request ends, with `ok` or its error code. */
  onAnswer(kind: string, outcome: string): void;
  /** A connection has no pending request left. */
  onIdle(): void;
  /** A frame was malformed. */
  onMalformed(link: Link, error: RangeError): void;
  /** The client's release does not work with this one. Called once for a connection. */
  onIncompatible(link: Link, reason: string): void;
}
