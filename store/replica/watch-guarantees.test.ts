/**
 * Tests each watch guarantee (S32) with slow readers, across compaction, leader changes, snapshot
 * installation and reconnects.
 *
 * Method: one writer changes several keys at a time and records the revisions. Different readers
 * watch three real replicas in virtual time while a fault scenario runs. What they received is then
 * checked against each guarantee.
 */
import t from 'tap';
import { observeMarks } from '../../base/mark';
import type { MarkName } from '../../base/mark-names';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { KeelsonError } from '../../base/error';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Operation, Revision, TxnKv, WatchFilter } from '../kv';
import type { ReplicaConfig } from '../replica';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import { TrueHistory, WATCH_GUARANTEES, type Reading } from '../test-support/watch-guarantees';

t.setTimeout(300_000);

const ROUNDS = 60;
/** Large enough that a sleeping reader falls behind by more than its window. */
const VALUE_BYTES = 30_000;
const MARKER = 'marker';

/** A fault scenario that runs during the writes and reads. */
interface Story {
  readonly name: string;
  readonly config?: Partial<ReplicaConfig>;
  /** All readers are at one member that does not lead at first; else anywhere. */
  readonly areReadersAway?: boolean;
  /** A coverage mark that proves that the scenario occurred. */
  readonly mark?: MarkName;
  /** Called before each round. */
  readonly happen: (world: World, round: number) => Promise<void>;
}

/** A cluster, its writer and its readers. */
class World {
  readonly cluster: SimReplicas;
  readonly history = new TrueHistory();
  readonly readings: (Reading & { next: number })[] = [];
  /** A member that does not lead at first; the writer is elsewhere. */
  away: SimMember;
  readonly #readers: Promise<void>[] = [];
  #kv: TxnKv | undefined;
  #endRevision = Number.POSITIVE_INFINITY;
  #lastRevision = 0;
  #compactRevision = 0;

  constructor({ name, config }: Story) {
    this.cluster = new SimReplicas(name, 3, { watchProgressMs: 300, historyKeptMs: 0, ...config });
    this.away = this.cluster.members[0]!;
  }

  async play({ happen, areReadersAway = false }: Story): Promise<void> {
    const { cluster } = this;
    const { simulator } = cluster;
    await cluster.startAll();
    const leader = await cluster.leader();
    this.away = cluster.members.find((member) => member !== leader)!;
    const { address } = this.away;
    this.#kv = cluster.client(cluster.endpoints.filter((each) => each !== address)).kv;
    const at = areReadersAway ? [address] : cluster.endpoints;
    this.#read(at, 'quick', '', {});
    this.#read(at, 'slow', '', {}, { sleepMs: 60 });
    this.#read(at, 'again and again', '', {}, { batchesMax: 7 });
    this.#read(at, 'slow deletes', 'a', { noPuts: true }, { sleepMs: 60 });
    this.#read(at, 'bare puts', 'b', { noDeletes: true, noPrevious: true }, { batchesMax: 5 });
    for (let round = 1; round <= ROUNDS; round++) {
      await happen(this, round);
      await simulator.runUntilSettled(this.#write(round), 60_000);
    }
    this.#endRevision = this.#lastRevision;
    await simulator.runUntilSettled(Promise.all(this.#readers), 120_000);
  }

  /** Compacts the history that all readers have received. */
  async compact(): Promise<void> {
    const revision = Math.min(...this.readings.map(({ next }) => next)) as Revision;
    if (revision <= this.#compactRevision || revision > this.#lastRevision) return;
    this.#compactRevision = revision;
    await this.cluster.simulator.runUntilSettled(this.#kv!.compact(revision));
  }

  /** Changes some keys in one transaction, retrying until its outcome is known. */
  async #write(round: number): Promise<void> {
    const { random } = this.cluster.simulator;
    const changes = new Map<string, string | undefined>([[MARKER, `${round}`]]);
    for (const key of ['a1', 'a2', 'b1', 'b2'].filter(() => random.below(2) === 0)) {
      const isDelete = this.history.live.has(key) && random.below(3) === 0;
      changes.set(key, isDelete ? undefined : `${round} `.padEnd(VALUE_BYTES, key));
    }
    const success = [...changes].map(([key, value]): Operation => {
      if (value === undefined) {
        return { kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false };
      }
      const put = { key: utf8(key), value: utf8(value), leaseId: NO_ID, withPrevious: false };
      return { kind: 'put', ...put };
    });
    const range = { key: utf8(MARKER) };
    const compare = [
      { range, operator: 'equal', target: 'modRevision', number: this.#lastRevision },
    ] as const;
    for (;;) {
      try {
        // If an attempt of unknown outcome was applied, the retry sees the marker and changes
        // nothing.
        const { succeeded, revision } = await this.#kv!.txn({ compare, success, failure: [] });
        this.#lastRevision = succeeded ? revision : await this.#markedAt(round);
        this.history.wrote(this.#lastRevision, changes);
        return;
      } catch (error) {
        if (!(error instanceof KeelsonError) || !error.retriable) throw error;
      }
    }
  }

  async #markedAt(round: number): Promise<number> {
    const { keyValue } = await this.#kv!.get(utf8(MARKER));
    if (keyValue === undefined || fromUtf8(keyValue.value) !== `${round}`) {
      throw new Error(`Somebody else wrote before round ${round}`);
    }
    return keyValue.modRevision;
  }

  #read(
    endpoints: readonly string[],
    name: string,
    prefix: string,
    filter: WatchFilter,
    { sleepMs = 0, batchesMax = Infinity }: { sleepMs?: number; batchesMax?: number } = {},
  ): void {
    const { kv, process } = this.cluster.client(endpoints);
    const reading = { name, prefix, filter, parts: [] as Reading['parts'], next: 2 };
    this.readings.push(reading);
    const range = { start: utf8(prefix), end: prefixRangeEnd(utf8(prefix)) };
    const run = async (): Promise<void> => {
      while (reading.next <= this.#endRevision) {
        const part: Reading['parts'][number] = { startRevision: reading.next, batches: [] };
        reading.parts.push(part);
        const startRevision = reading.next as Revision;
        for await (const batch of kv.watch(range, { ...filter, startRevision })) {
          part.batches.push(batch);
          reading.next = batch.revision + 1;
          if (sleepMs > 0) await new Promise<void>((end) => void process.clock.after(sleepMs, end));
          if (part.batches.length >= batchesMax || reading.next > this.#endRevision) break;
        }
      }
    };
    this.#readers.push(run());
  }
}

const every = (rounds: number, round: number): boolean => round % rounds === 0;

const STORIES: readonly Story[] = [
  {
    name: 'slow readers',
    mark: 'watcher unsynced and synced again',
    happen: () => Promise.resolve(),
  },
  {
    name: 'compaction',
    happen: async (world, round) => {
      if (every(10, round)) await world.compact();
    },
  },
  {
    name: 'changes of leader',
    happen: async ({ cluster }, round) => {
      if (!every(20, round)) return;
      const leader = await cluster.leader();
      cluster.kill(leader);
      await cluster.start(leader);
    },
  },
  {
    name: 'a snapshot',
    config: {
      retention: { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 2 ** 30 },
      tuning: { flushEntries: 10 },
    },
    areReadersAway: true,
    mark: 'follower needs a snapshot',
    happen: async ({ cluster, away }, round) => {
      const others = cluster.members.filter((member) => member !== away);
      if (round === 10) {
        const names = others.map(({ name }) => name);
        cluster.network.partition([away.name], names);
        // The leader retains its log until it considers the member absent.
        await cluster.simulator.runFor(3_000);
      }
      if (round === 45) cluster.network.heal();
    },
  },
  {
    name: 'reconnects',
    happen: async ({ cluster }, round) => {
      if (!every(15, round)) return;
      const leader = await cluster.leader();
      const followers = cluster.members.filter((member) => member !== leader);
      const gone = followers[(round / 15) % 2]!;
      cluster.kill(gone);
      await cluster.simulator.runFor(200);
      await cluster.start(gone);
    },
  },
];

t.test('fault scenarios on three replicas, with one writer and several readers', async (t) => {
  const worlds: World[] = [];
  for (const story of STORIES) {
    const marks = new Set<string>();
    const before = observeMarks((name) => marks.add(name));
    try {
      const world = new World(story);
      worlds.push(world);
      await world.play(story);
      const { cluster, history } = world;
      t.same(cluster.failures, [], `${story.name}: ${history.events.length} events`);
      if (story.mark !== undefined) t.ok(marks.has(story.mark), story.mark);
    } finally {
      observeMarks(before);
    }
  }
  for (const [name, [says, judge]] of Object.entries(WATCH_GUARANTEES)) {
    t.test(`${name}: ${says} (S32)`, (t) => {
      for (const [at, { readings, history }] of worlds.entries()) {
        const broken = readings.flatMap((reading) =>
          judge(reading, history).map((each) => `${reading.name}: ${each}`),
        );
        t.same(broken.slice(0, 5), [], STORIES[at]!.name);
      }
      t.end();
    });
  }
});
