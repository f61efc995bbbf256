/** What a `Peer` is made from. */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { MemberId } from '../core';
import type { OwnSide } from './hello';
import type { TransportReceiver } from './transport';

/** A peer's identity, and the dependencies that it shares with the transport. */
export interface PeerContext {
  readonly id: MemberId;
  readonly address: string;
  readonly configuredAddress?: string | undefined;
  readonly name: string;
  /** As the members table knows it; undefined before first contact. */
  readonly logId?: string;
  readonly incarnation?: number;
  readonly own: OwnSide;
  readonly network: Network;
  readonly receiver: TransportReceiver;
  readonly reconnectMaxMs: number;
  readonly helloTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called when the peer reports that this member was removed (R56). */
  readonly onDismissed?: (message: string) => void;
  /** Receives the peer's application data (N10). The bytes are a view on the frame. */
  readonly onApplication?: (from: MemberId, data: Uint8Array) => void;
  readonly onUnreachable?: (id: MemberId) => void;
}
