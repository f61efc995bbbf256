/**
 * The controllers of a bare control plane (K87): the behavior that clients expect, and without
 * which operations would hang. They are ordinary API clients, keep no state that is not in the
 * store, and run on one API server at a time. Each leadership term starts from the stored state.
 */
import { childSignal } from '../../base/async/child-signal';
import type { Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import { sameJson } from '../machinery/json';
import { kubernetesEndpoints, type KeptObject } from '../registry';
import type { BuiltinTypes } from '../schema';
import { ApiServices } from './api-services';
import { ClusterRoleAggregation } from './cluster-role-aggregation';
import type { Controller, ControllerContext } from './controller';
import { DefinitionNames } from './definition-names';
import { DefinitionRemoval } from './definition-removal';
import { DisruptionBudgets } from './disruption/disruption-budgets';
import { Election } from './election';
import { Activity, Pacer, runTerm, type ControllerFactory, type WhenPopulated } from './framework';
import { GarbageCollector } from './garbage-collection/garbage-collector';
import { KeptObjects } from './kept-objects';
import { NamespaceDeletion } from './namespace-deletion/namespace-deletion';
import { NodeTaints } from './node-taints';
import { PodRemoval } from './pod-removal';
import { PolicyStatus } from './policy-status/policy-status';
import { QuotaUsage } from './quota-usage';
import { StorageProtection } from './storage-protection';
import { TokenSecrets } from './token-secrets';

/** Dependencies shared by all controllers. */
interface ControllerParts extends ControllerContext {
  /** Objects that must exist, in one namespace or in each. */
  readonly keptObjects: readonly KeptObject[];
  readonly types: BuiltinTypes;
}

/** All controllers, by the names that enable or disable them. */
const CONTROLLERS = {
  'kept-objects': (parts) => new KeptObjects({ ...parts, objects: parts.keptObjects }),
  'namespace-deletion': (parts) => new NamespaceDeletion(parts),
  'pod-removal': (parts) => new PodRemoval(parts),
  'garbage-collection': (parts) => new GarbageCollector(parts),
  'quota-usage': (parts) => new QuotaUsage(parts),
  'token-secrets': (parts) => new TokenSecrets(parts),
  'api-services': (parts) => new ApiServices(parts),
  'definition-names': (parts) => new DefinitionNames(parts),
  'definition-removal': (parts) => new DefinitionRemoval(parts),
  'cluster-role-aggregation': (parts) => new ClusterRoleAggregation(parts),
  'node-taints': (parts) => new NodeTaints(parts),
  'storage-protection': (parts) => new StorageProtection(parts),
  'disruption-budgets': (parts) => new DisruptionBudgets(parts),
  'policy-status': (parts) => new PolicyStatus(parts),
} as const satisfies Readonly<Record<string, (parts: ControllerParts) => Controller>>;

/** Names a controller. */
export type ControllerName = keyof typeof CONTROLLERS;

/** The names of all controllers, which run by default. */
export const CONTROLLER_NAMES = Object.keys(CONTROLLERS) as readonly ControllerName[];

/** Decides when an API server runs the controllers. */
export interface Leadership {
  /** Calls `lead` once per term, with a signal that ends the term, until `signal` aborts. */
  run(signal: AbortSignal, lead: (term: AbortSignal) => Promise<void>): Promise<void>;
}

/** The dependencies, identity and selection of an API server's controllers. */
export interface ControllersOptions extends ControllerParts {
  /** Names this API server among all that share the store. */
  readonly name: string;
  readonly uid: string;
  /** The controllers to run. */
  readonly names: readonly ControllerName[];
  /** The simulated controllers that run too, by name. */
  readonly simulated?: ReadonlyMap<string, ControllerFactory> | undefined;
  /** For the election and for yielding, where `clock` is the cluster's time. */
  readonly realClock: Clock;
  readonly random: Random;
  /** An election through a Lease by default. */
  readonly leadership?: Leadership | undefined;
  readonly whenPopulated?: WhenPopulated | undefined;
}

/** The controllers of one API server. */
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
    this.#activity = new Activity(options.realClock);
  }

  /**
   * Runs the controllers whenever this API server is the leader, until `stop`. If an address is
   * given, the `kubernetes` Service points to it during each term.
   */
  run(address?: { readonly host: string; readonly port: number }): Promise<void> {
    const options = this.#options;
    if (options.names.length + (options.simulated?.size ?? 0) === 0) return Promise.resolve();
    const endpoints = address === undefined ? [] : kubernetesEndpoints(address);
    const election = options.leadership ?? new Election({ ...options, clock: options.realClock });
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

  async #lead(keptObjects: readonly KeptObject[], signal: AbortSignal): Promise<void> {
    const options = { ...this.#options, keptObjects };
    const { client: loopback, simulated, realClock } = options;
    const factories = new Map(simulated);
    const runs: Promise<void>[] = [];
    for (const name of options.names) {
      factories.set(name, (context) => {
        const observes: Controller = CONTROLLERS[name](options);
        context.queue.add('start');
        const reconcile = (): Promise<void> => {
          runs.push(observes.run(context.signal));
          return Promise.resolve();
        };
        return { observes, reconcile };
      });
    }
    const pacer = simulated && new Pacer(realClock);
    await runTerm(factories, { ...options, loopback, pacer, activity: this.#activity }, signal);
    await Promise.all(runs);
  }
}
