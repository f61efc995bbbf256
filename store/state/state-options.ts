/** The options of a state, and their defaults. */
import type { Clock } from '../../base/ports/clock';
import { noFaults, type FaultPoint } from '../../base/ports/fault-point';
import type { KvEngine } from '../engine';
import type { StoreError } from '../errors';
import type { PeerAddress } from '../mvcc';
import { DEFAULT_TUNING, type StoreTuning } from '../tuning';
import type { BatchResult } from './apply/batch-result';

/** The engine, identity and tuning of a `StateStore`. */
export interface StateStoreOptions {
  readonly engine: KvEngine;
  /** 16 hex digits. Data of another cluster is rejected. */
  readonly clusterId: string;
  /** The members of a new cluster. Empty (the default) for a member that joins one. */
  readonly initialMembers?: readonly PeerAddress[];
  /** For a cluster with a single voter (S6). May be changed later. */
  readonly syncEveryBatch?: boolean;
  /** The thresholds, which the engine must share. */
  readonly tuning?: StoreTuning;
  /** Whether compacted history stays until `retainer` releases it (S71). */
  readonly retainsHistory?: boolean;
  /** Without it, lookups are not timed, and revisions have no times. */
  readonly clock?: Clock | undefined;
  /**
   * Steps: `applyBeforeBatch`, `applyAfterBatch`, `flushBeforeMeta`, `compactBeforeBatch`,
   * `indexBeforeBatch`.
   */
  readonly faults?: FaultPoint;
  /**
   * Called in the same turn in which a batch becomes visible to reads, before `apply` resolves.
   * Watch events queued here cannot be overtaken by a response.
   */
  readonly onApplied?: (outcome: BatchResult) => void;
  /** Whether a watch needs the previous pair in this key's events. Default: always. */
  readonly wantsPrevious?: (key: Uint8Array) => boolean;
  /** False for an engine that no start will open. */
  readonly storesIndex?: boolean;
  /** Called when a flush meets corruption. Applies then go on unflushed; without it, they fail. */
  readonly onFlushDamage?: ((error: StoreError) => void) | undefined;
}

/** The defaults of {@link StateStoreOptions}. */
export const STATE_DEFAULTS = {
  initialMembers: [],
  syncEveryBatch: false,
  tuning: DEFAULT_TUNING,
  retainsHistory: false,
  clock: undefined,
  faults: noFaults,
  onApplied: (): void => undefined,
  wantsPrevious: (): boolean => true,
  storesIndex: true,
  onFlushDamage: undefined,
} as const;
