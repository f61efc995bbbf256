/** Injects the table's faults into a cluster on request, and undoes them in any order. */
import { CommandError } from '../../base/failure';
import { systemRandom } from '../../base/node';
import { SeededRandom, type Random } from '../../base/ports/random';
import type { FaultyCluster } from './faulty-cluster';
import type { InjectableFault, InjectedFault, InjectOptions } from './injection';
import { checkRequest, obstacleOf } from './table/check-request';
import type { NamedFault, Ongoing } from './table/fault';
import { FAULTS } from './table/table';

/** How long a fault waits for an election, before it takes any replica for the leader. */
const ELECTION_MS = 5_000;

/** An injected fault, in a form that can be sent to another thread. */
export type Injection = Omit<InjectedFault, 'undo'> & { readonly id: number };

interface Active {
  readonly fault: NamedFault;
  readonly ongoing: Ongoing;
  lifting?: Promise<void>;
}

function randomOf(seed: InjectOptions['seed']): Random {
  return seed === undefined ? systemRandom().random : new SeededRandom(String(seed));
}

/** The injected faults of a cluster in which nothing restarts by itself. */
export class Injector {
  readonly #cluster: FaultyCluster;
  readonly #timeoutMs: number;
  readonly #active = new Map<number, Active>();
  readonly #beginning = new Set<Promise<unknown>>();
  #lastChange: Promise<unknown> = Promise.resolve();
  #lastId = 0;

  /** `timeoutMs` limits each wait for a member or a quorum. */
  constructor(cluster: FaultyCluster, timeoutMs: number) {
    this.#cluster = cluster;
    this.#timeoutMs = timeoutMs;
  }

  injectable(): readonly InjectableFault[] {
    return FAULTS.map((fault) => {
      const { name, group, summary, lastsMs } = fault;
      const isAlone = fault.isAlone === true || group === 'members';
      const obstacle = obstacleOf(fault, this.#cluster);
      return { name, group, summary, lastsMs, isAlone, ...(obstacle && { obstacle }) };
    });
  }

  /** The API server at which a fault with this seed is aimed; undefined if there is none. */
  drawApiServer(seed: InjectOptions['seed']): string | undefined {
    const { apiServers } = this.#cluster;
    return apiServers.length === 0 ? undefined : randomOf(seed).pick(apiServers);
  }

  /** Resolves when the fault is in force, or when the change that it consists of is complete. */
  async inject(name: string, options: InjectOptions): Promise<Injection> {
    const fault = checkRequest(name, options, this.#cluster);
    const beginning = this.#inTurn(fault, () => this.#begin(fault, options));
    this.#beginning.add(beginning);
    return beginning.finally(() => this.#beginning.delete(beginning));
  }

  /** Undoes one fault, and waits for those of its members that can get ready. */
  async undo(id: number): Promise<void> {
    const active = this.#active.get(id);
    if (active === undefined) return;
    await this.#lift(id, active);
    const cluster = this.#cluster;
    const others = [...this.#active.values()].flatMap(({ ongoing }) => ongoing.targets);
    const troubled = [...others, ...cluster.faulty].filter((name) => cluster.names.includes(name));
    // An API server gets ready only with a quorum, which any troubled replica may deny it.
    const mayLackQuorum = cluster.replicas.some((name) => troubled.includes(name));
    const awaited = [...cluster.replicas, ...(mayLackQuorum ? [] : cluster.apiServers)].filter(
      (name) => active.ongoing.targets.includes(name) && !troubled.includes(name),
    );
    await Promise.all(awaited.map((name) => cluster.ensureStarted(name, this.#timeoutMs)));
  }

  /** Undoes all faults, also the cluster's own kills, pauses and partitions. */
  async heal(): Promise<void> {
    // A fault that is still beginning may wait for the end of the others.
    this.#cluster.lift();
    const liftOthers = (): Promise<void> => this.#liftWhere(({ group }) => group !== 'members');
    await liftOthers();
    await Promise.all([...this.#beginning].map((each) => each.then(liftOthers, () => undefined)));
    await this.#cluster.heal(this.#timeoutMs);
    await this.#liftWhere(() => true);
  }

  async #begin(fault: NamedFault, given: InjectOptions): Promise<Injection> {
    const cluster = this.#cluster;
    const leader = await this.#leaderFor(fault, given);
    const random = randomOf(given.seed);
    const ongoing = await fault.begin({ cluster, random, given, leader: () => leader });
    await ongoing.done;
    await cluster.conditions.inForce();
    const id = ++this.#lastId;
    this.#active.set(id, { fault, ongoing });
    return { id, name: fault.name, what: ongoing.what, members: ongoing.targets };
  }

  async #leaderFor(fault: NamedFault, { member }: InjectOptions): Promise<string | undefined> {
    const cluster = this.#cluster;
    if (fault.group === 'members') return cluster.leader(this.#timeoutMs);
    const sound = cluster.replicas.filter((name) => !cluster.faulty.includes(name));
    const isAwaited = member === undefined && sound.length > cluster.replicas.length / 2;
    return cluster.leader(isAwaited ? ELECTION_MS : 0).catch((error: unknown) => {
      if (error instanceof CommandError) return undefined;
      throw error;
    });
  }

  async #liftWhere(isChosen: (fault: NamedFault) => boolean): Promise<void> {
    const chosen = [...this.#active].filter(([, { fault }]) => isChosen(fault)).toReversed();
    await Promise.all(chosen.map(([id, active]) => this.#lift(id, active)));
  }

  #lift(id: number, active: Active): Promise<void> {
    const { fault, ongoing } = active;
    const { holds, conditions } = this.#cluster;
    const lift = async (): Promise<void> => {
      await ongoing.heal();
      // A replica may have yet to exit for a write that was lost before the repair.
      if (fault.isFatal === true) await holds.end(ongoing.targets, 'SIGKILL');
      for (const name of ongoing.targets) holds.revive(name);
      await conditions.inForce();
    };
    return (active.lifting ??= this.#inTurn(fault, lift).finally(() => this.#active.delete(id)));
  }

  /** Runs one change of the membership at a time, and all else at once. */
  #inTurn<T>({ group }: NamedFault, step: () => Promise<T>): Promise<T> {
    if (group !== 'members') return step();
    const result = this.#lastChange.then(step);
    this.#lastChange = result.catch(() => undefined);
    return result;
  }
}
