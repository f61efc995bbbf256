/**
 * The controllers of a bare control plane (K87): the behavior that clients expect, and without
 * which operations would hang. They are ordinary API clients, keep no state that is not in the
 * store, and run on one API server at a time. Each leadership term starts from the stored state.
 */
import { childSignal } from '../../base/async/child-signal';
import type { Level, Scheduler } from '../../base/async/scheduler';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { Loopback } from '../loopback';
import { sameJson } from '../machinery/json';
import { kubernetesEndpoints, type KeptObject } from '../registry';
import type { BuiltinTypes } from '../schema';
import { apiServices } from './api-services';
import { claimUsage } from './claim-usage';
import { clusterRoleAggregation } from './cluster-role-aggregation';
import { definitionNames } from './definition-names';
import { definitionRemoval } from './definition-removal';
import { disruptionBudgets } from './disruption/disruption-budgets';
import { Election } from './election';
import { flowControl } from './flow-control';
import {
  Activity,
  runTerm,
  type CacheOf,
  type Controller,
  type ControllerContext,
  type ControllerFactory,
  type WhenPopulated,
} from './framework';
import { GarbageCollector } from './garbage-collection/garbage-collector';
import { keptObjects } from './kept-objects';
import { NamespaceDeletion } from './namespace-deletion/namespace-deletion';
import { nodeTaints } from './node-taints';
import { podRemoval } from './pod-removal';
import { POD_SUMMARIES } from './pod-summary';
import { policyStatus } from './policy-status/policy-status';
import { quotaUsage } from './quota-usage';
import type { ResourceTable } from './resource-table';
import { storageMigration } from './storage-migration';
import { storageProtection } from './storage-protection';
import { tokenSecrets } from './token-secrets';

/** What some built-in controllers need besides their context. */
interface BuiltinParts {
  /** Objects that must exist, in one namespace or in each. */
  readonly keptObjects: readonly KeptObject[];
  readonly types: BuiltinTypes;
}

type BuiltinController = (context: ControllerContext, parts: BuiltinParts) => Controller;

/** All built-in controllers, by the names that enable or disable them. */
const CONTROLLERS = {
  'kept-objects': keptObjects,
  'namespace-deletion': (context, { types }) => new NamespaceDeletion(context, types.gates),
  'pod-removal': podRemoval,
  'garbage-collection': (context) => new GarbageCollector(context),
  'quota-usage': quotaUsage,
  'token-secrets': tokenSecrets,
  'api-services': apiServices,
  'definition-names': (context, { types }) => definitionNames(context, types.gates),
  'definition-removal': definitionRemoval,
  'cluster-role-aggregation': clusterRoleAggregation,
  'node-taints': nodeTaints,
  'storage-protection': storageProtection,
  'claim-usage': claimUsage,
  'storage-migration': storageMigration,
  'disruption-budgets': disruptionBudgets,
  'policy-status': policyStatus,
  'flow-control': flowControl,
} as const satisfies Readonly<Record<string, BuiltinController>>;

export type ControllerName = keyof typeof CONTROLLERS;

/** The names of all controllers, which run by default. */
export const CONTROLLER_NAMES = Object.keys(CONTROLLERS) as readonly ControllerName[];

/** The Lease is renewed in a level of its own, so it waits behind no controller and no client. */
const ELECTION_LEVEL: Level = { name: 'controller-election', weight: 100, isOwn: true };

/** Decides when an API server runs the controllers. */
export interface Leadership {
  /** Calls `lead` once per term, with a signal that ends the term, until `signal` aborts. */
  run(signal: AbortSignal, lead: (term: AbortSignal) => Promise<void>): Promise<void>;
}

/** The dependencies, identity and selection of an API server's controllers. */
export interface ControllersOptions extends BuiltinParts {
  readonly client: Loopback;
  readonly resources: ResourceTable;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Names this API server among all that share the store. */
  readonly name: string;
  readonly uid: string;
  /** The controllers to run. */
  readonly names: readonly ControllerName[];
  /** The simulated controllers that run too, by name. */
  readonly simulated?: ReadonlyMap<string, ControllerFactory> | undefined;
  readonly scheduler: Scheduler;
  /** For the election and for retries, where `clock` is the cluster's time. */
  readonly realClock: Clock;
  readonly random: Random;
  /** An election through a Lease by default. */
  readonly leadership?: Leadership | undefined;
  readonly whenPopulated?: WhenPopulated | undefined;
  readonly cacheOf?: CacheOf | undefined;
}

export class Controllers {
  readonly #options: ControllersOptions;
  readonly #end = new AbortController();
  readonly #activity: Activity;
  #running: Promise<void> | undefined;
  #keptObjects: readonly KeptObject[];
  #restart: (() => void) | undefined;

  constructor(options: ControllersOptions) {
    this.#options = options;
    this.#keptObjects = options.keptObjects;
    this.#activity = new Activity(options.realClock, options.scheduler);
  }

  /**
   * Runs the controllers whenever this API server is the leader, until `stop`. If an address is
   * given, the `kubernetes` Service points to it during each term.
   */
  run(address?: { readonly host: string; readonly port: number }): Promise<void> {
    const options = this.#options;
    if (options.names.length + (options.simulated?.size ?? 0) === 0) return Promise.resolve();
    const endpoints = address === undefined ? [] : kubernetesEndpoints(address);
    const flow = options.scheduler.flow(ELECTION_LEVEL, '');
    const election =
      options.leadership ?? new Election({ ...options, flow, clock: options.realClock });
    this.#running = election.run(this.#end.signal, async (term) => {
      let kept: readonly KeptObject[];
      do {
        kept = this.#keptObjects;
        const run = childSignal(term);
        this.#restart = run.end;
        await this.#lead([...kept, ...endpoints], run.signal);
      } while (!term.aborted && kept !== this.#keptObjects);
    });
    return this.#running;
  }

  /**
   * Resolves when no watch event is undelivered and no reconcile is queued or running, or when the
   * signal aborts. Timers that are not due do not count, nor does work that waits in a lane.
   */
  idle(signal?: AbortSignal): Promise<void> {
    return this.#activity.whenIdle(signal);
  }

  /** Restarts running controllers within their term, so that they write the new content. */
  replaceKeptObjects(objects: readonly KeptObject[]): void {
    const objectOf = ({ object }: KeptObject): KeptObject['object'] => object;
    if (sameJson(objects.map(objectOf), this.#keptObjects.map(objectOf))) return;
    this.#keptObjects = objects;
    this.#restart?.();
  }

  /** Stops the controllers and releases the leadership. The API must still be serving requests. */
  async stop(): Promise<void> {
    this.#end.abort();
    await this.#running;
  }

  async #lead(kept: readonly KeptObject[], signal: AbortSignal): Promise<void> {
    const options = { ...this.#options, keptObjects: kept };
    const { client: loopback, simulated } = options;
    const factories = new Map(simulated);
    for (const name of options.names) {
      const create: BuiltinController = CONTROLLERS[name];
      factories.set(name, (context) => create(context, options));
    }
    const summaries = (simulated?.size ?? 0) === 0 ? [POD_SUMMARIES] : [];
    await runTerm(factories, { ...options, loopback, summaries, activity: this.#activity }, signal);
  }
}
