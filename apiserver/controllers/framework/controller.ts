/**
 * What a controller declares and what it is given (k8s: controller-runtime's builder). A controller
 * is a function of its context. It is called once per leadership term, so its state ends with that.
 */
import type { Flow } from '../../../base/async/scheduler';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import type { ResourceDefinition } from '../../registry';
import type { ResourceTable } from '../resource-table';
import type { Client } from './client';
import type { EventRecorder } from './event-recorder';
import type { Observer } from './informer';
import type { Kind, StoredObject } from './kinds';
import type { Lister } from './lister';
import type { Watch } from './watches';
import type { ReconcileResult, WorkQueue } from './work-queue';

export interface ControllerContext {
  /** A client whose field manager and user agent are `keelson-` and the controller's name. */
  readonly client: Client;
  /** The shared lister of a kind. Call it while creating the controller, not in `reconcile`. */
  readonly lister: <T extends StoredObject>(kind: Kind<T>) => Lister<T>;
  /**
   * Waits until the controller has seen every object of the wanted resources that was stored by a
   * resourceVersion. Each resource has its own watch, so one may be far behind another. Resolves
   * with the resources whose watch has failed or stalled, and which it has not waited for.
   */
  readonly catchUp: (
    resourceVersion: string,
    isWanted: (resource: ResourceDefinition) => boolean,
  ) => Promise<readonly ResourceDefinition[]>;
  /** Resolves once all observers have seen a new list of `plural.group`, if that is served. */
  readonly relist: (resource: string) => Promise<void>;
  /** Records Events whose source is this component. */
  readonly recorder: (component: string) => EventRecorder;
  readonly queue: Pick<WorkQueue, 'add' | 'addAfter' | 'moveToLane'>;
  /**
   * For a loop over very many objects. Reconciles and requests wait for their turn by themselves.
   */
  readonly flow: Flow;
  readonly resources: ResourceTable;
  /** The cluster's time, which tests may advance. */
  readonly clock: Clock;
  /** For heartbeats and other periodic work, which an advance must not repeat. */
  readonly realClock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
}

/** Which changes queue which keys, and what is done with a key. */
export interface Controller {
  /** Each change of an object of this kind queues its key. */
  readonly for?: Kind;
  /** A change queues the object's controller, or for an orphan each owner that selects it. */
  readonly owns?: readonly Kind[];
  readonly watches?: readonly Watch[];
  /** For resources that are too many or too large to cache, custom ones above all. */
  readonly observes?: Observer;
  /** How many keys are reconciled at once; 8 by default. One key never runs twice at once. */
  readonly workers?: number;
  /** The longest backoff after failures; 5 s by default. */
  readonly retryMsMax?: number;
  /** The clock of that backoff; the real one by default. */
  readonly retryClock?: Clock;
  /**
   * Brings one key to its desired state, starting once the controller's kinds have been listed. A
   * rejection causes a retry. It must not wait for a timer, or the controllers are never idle.
   */
  reconcile(key: string): Promise<ReconcileResult>;
  /** Called after the last reconcile. The term ends when it resolves. */
  close?(): Promise<void>;
}

/** Creates a controller for one term. */
export type ControllerFactory = (context: ControllerContext) => Controller;
