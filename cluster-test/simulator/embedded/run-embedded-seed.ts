/**
 * A simulated run of `startRaftNode`. The seed draws one to five voters, and which of two versions
 * of the program each runs. Callers propose and read under power cuts, partitions, transfers,
 * failing snapshots and joining members. Then all members get one version, and must serve again.
 */
import { hasCode } from '../../../base/error';
import type { Random } from '../../../base/ports/random';
import type { EmbeddedOptions } from '../../../raft/embedded';
import { isRaftError } from '../../../raft/errors';
import { EmbeddedCluster } from '../../../raft/test-support/embedded-cluster';
import { EmbeddedHistory, throwsFor, type ListState, type Version } from './embedded-history';

const STEPS = 200;
const HANDSHAKE_MS_MAX = 15_000;
const VERSIONS: readonly Version[] = ['old', 'new'];

/** What a run found, and how far it got. */
export interface EmbeddedReport {
  readonly violations: readonly string[];
  readonly isTied: boolean;
  /** Results, reads and restored snapshots that were checked. */
  readonly served: number;
  /** Members that stopped with `RAFT_DIVERGED`. */
  readonly diverged: number;
  /** Equal for two runs of a seed. */
  readonly digest: number;
}

/** Runs a seed. */
export async function runEmbeddedSeed(seed: string): Promise<EmbeddedReport> {
  return new EmbeddedRun(seed).run();
}

class EmbeddedRun {
  readonly #cluster: EmbeddedCluster;
  readonly #random: Random;
  readonly #history = new EmbeddedHistory();
  readonly #versions = new Map<string, Version>();
  readonly #states = new Map<string, () => ListState>();
  #diverged = 0;

  constructor(seed: string) {
    const founders: string[] = [];
    this.#cluster = new EmbeddedCluster(seed, founders);
    const random = (this.#random = this.#cluster.simulator.random.fork('run'));
    founders.push(...['a', 'b', 'c', 'd', 'e'].slice(0, random.pick([1, 2, 3, 3, 3, 4, 5, 5])));
    for (const name of founders) this.#versions.set(name, random.pick(VERSIONS));
    this.#history.majority = VERSIONS.find(
      (version) =>
        2 * founders.filter((x) => this.#versions.get(x) === version).length > founders.length,
    );
    Object.assign(this.#cluster.network.conditions, {
      tailRate: random.pick([0, 0.05]),
      tailMeanMs: 30,
      dropRate: random.pick([0, 0.02]),
      overtakeRate: random.pick([0, 0.02]),
      staleRate: 0.5,
    });
  }

  async run(): Promise<EmbeddedReport> {
    const { simulator } = this.#cluster;
    const isTied = this.#history.majority === undefined;
    const upgradeStep = this.#random.below(STEPS);
    for (const name of this.#versions.keys()) await this.#start(name);
    for (let step = 0; step < STEPS; step++) {
      const kinds = ['item', 'item', 'bad', ...(step < upgradeStep ? [] : ['new'])];
      this.#request(this.#anyMember(), `${this.#random.pick(kinds)} ${step}`);
      await simulator.runFor(this.#random.unit() ** 4 * 100);
      await this.#disturb(this.#anyMember());
    }
    await this.#recover();
    const { violations, served } = this.#history;
    return { violations, isTied, served, diverged: this.#diverged, digest: simulator.eventCount };
  }

  #request(name: string, item: string): void {
    const history = this.#history;
    const member = this.#cluster.at(name);
    const floor = history.seenIndex;
    const state = this.#stateOf(name);
    const read = member.read(() => history.exposed(state(), floor));
    const write = member.propose(item).then(
      (length) => history.answered(item, Number(length)),
      (error: unknown) => {
        if (hasCode(error, 'RAFT_APPLY_FAILED')) history.answered(item, undefined);
        else if (isRaftError(error) && error.outcome === 'none') history.denied(item);
        else throw error;
      },
    );
    this.#expectRaftErrors(read, write);
  }

  async #disturb(name: string): Promise<void> {
    const cluster = this.#cluster;
    const dice = this.#random.below(60);
    if (dice === 0) cluster.network.partition([name], [...cluster.lives.keys()]);
    else if (dice === 1) cluster.network.cut(name, this.#anyMember());
    else if (dice < 6) cluster.network.heal();
    else if (dice === 6) this.#expectRaftErrors(cluster.at(name).snapshot());
    else if (dice === 7) this.#expectRaftErrors(cluster.at(name).transferLeadership());
    else if (dice === 8) await this.#join(name);
    else if (dice < 11) {
      this.#powerCut(name);
      await this.#start(name);
    }
  }

  /** Only a member of the majority's version becomes a voter, so that the majority stays. */
  async #join(via: string): Promise<void> {
    if (this.#versions.has('x')) return;
    const version = this.#random.pick(VERSIONS);
    this.#versions.set('x', version);
    await this.#start('x');
    const learner = version !== this.#history.majority;
    this.#expectRaftErrors(this.#cluster.at(via).addMember('x', 'x:1', { learner }));
  }

  async #recover(): Promise<void> {
    const cluster = this.#cluster;
    const names = [...this.#versions.keys()];
    Object.assign(cluster.network.conditions, { dropRate: 0, overtakeRate: 0 });
    cluster.network.heal();
    await cluster.simulator.runFor(4_000);
    const version = this.#history.majority ?? 'new';
    const others = names.filter((name) => this.#versions.get(name) !== this.#history.majority);
    for (const name of others) this.#powerCut(name);
    this.#history.majority = version;
    for (const name of others) {
      this.#versions.set(name, version);
      await this.#start(name);
    }
    await this.#untilConnected();
    // A member whose transfer is outdated by the time it ends gets the next one after 5 s (R45).
    await cluster.simulator.runFor(6_000);
    try {
      if (names.includes('x')) await cluster.run(cluster.at('a').addMember('x', 'x:1'));
      for (const name of names) {
        // A write is rightly unknown if the member installs a snapshot meanwhile.
        await cluster.run(cluster.at(name).read(() => undefined));
        await cluster.run(cluster.at(name).propose(`last ${name}`));
        this.#history.exposed(await cluster.run(cluster.at(name).read(this.#stateOf(name))));
      }
    } catch (error) {
      this.#history.require(false, `the healed cluster does not serve: ${String(error)}`);
    }
    for (const name of names) this.#powerCut(name);
  }

  /** A handshake that a cut has swallowed ends only at its timeout. */
  async #untilConnected(): Promise<void> {
    const { lives, simulator } = this.#cluster;
    const isCut = (): boolean =>
      [...lives.values()].some(({ member }) =>
        member.status().members.some(({ connectionError }) => connectionError !== undefined),
      );
    const endMs = simulator.nowMs + HANDSHAKE_MS_MAX;
    while (isCut() && simulator.nowMs < endMs) await simulator.runFor(100);
  }

  async #start(name: string): Promise<void> {
    const version = this.#versions.get(name) ?? 'old';
    let state = { items: [] as string[], index: 0 };
    const machine: EmbeddedOptions['machine'] = {
      apply: (command, index: number) => {
        const item = String(command);
        this.#history.applied(item, index);
        state.index = index;
        if (throwsFor(version, item)) throw new RangeError('rejected');
        return state.items.push(item);
      },
      snapshot: () => {
        if (state.index > 0 && this.#random.below(5) === 0) throw new Error('no snapshot today');
        this.#history.exposed(state);
        // A shared reference, so that both formats are written.
        return state.index % 2 === 0 ? { state } : { state, again: state };
      },
      restore: (saved) => {
        state = (saved as { state: typeof state }).state;
        this.#history.exposed(state);
      },
    };
    this.#states.set(name, () => state);
    await this.#cluster.start(name, { machine, walSegmentBytes: 4_096 });
  }

  #powerCut(name: string): void {
    const { failure } = this.#cluster.life(name);
    this.#cluster.powerCut(name);
    if (hasCode(failure, 'RAFT_DIVERGED')) {
      this.#diverged += 1;
      this.#history.diverged(this.#versions.get(name) ?? 'old', Number(failure.details['index']));
    } else if (failure instanceof Error) {
      this.#history.require(false, `${name} failed: ${failure.message}`);
    }
  }

  #expectRaftErrors(...requests: readonly Promise<unknown>[]): void {
    for (const request of requests) {
      request.catch((error: unknown) => this.#history.require(isRaftError(error), String(error)));
    }
  }

  #stateOf(name: string): () => ListState {
    return this.#states.get(name) ?? (() => ({ items: [], index: -1 }));
  }

  #anyMember(): string {
    return this.#random.pick([...this.#cluster.lives.keys()]);
  }
}
