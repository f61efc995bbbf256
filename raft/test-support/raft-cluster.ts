/** A simulated Raft group whose state machines are lists, for the tests of `raft/`. */
import { assert } from '../../base/assert';
import { concatBytes, fromUtf8, utf8 } from '../../base/encoding/bytes';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import {
  membersOf,
  openWal,
  PeerTransport,
  RAFT_DEFAULTS,
  RaftNode,
  simpleConfState,
  type AppliedState,
  type ConfState,
  type Entry,
  type Index,
  type LogRetention,
  type MemberId,
  type PeerOptions,
  type RaftSettings,
  type SnapshotMeta,
  type SnapshotSink,
  type SnapshotStreamSettings,
  type AnyStateMachine,
  type StateSnapshot,
  type Term,
  type Wal,
} from '..';
import { FaultyProcess } from '../../base/test-support/simulator/faulty-process';
import { SimDisk } from '../../base/test-support/simulator/sim-disk';
import { SimNetwork } from '../../base/test-support/simulator/sim-network';
import { Simulator, type SimProcess } from '../../base/test-support/simulator/simulator';
import { checkEveryStep } from './check-every-step';

const CLUSTER = '00000000000000c1';
const SETTINGS: RaftSettings = { ...RAFT_DEFAULTS, heartbeatTicks: 3, electionTimeoutTicks: 20 };

/** The persistent state of a `ListMachine`. By default, every applied batch is durable. */
export class ListStorage {
  items: string[] = [];
  index = 0 as Index;
  term = 0 as Term;
  confState: ConfState = simpleConfState([]);
  /** The snapshot that it was installed from, which is passed to the log on opening (R44). */
  installedFrom: SnapshotMeta | undefined;
  /** A snapshot that is received but not installed. It is lost with the process (R46). */
  received: { meta: SnapshotMeta; items: readonly string[] } | undefined;
  /** Entries between flushes; a power cut loses unflushed ones. With 0, nothing is lost. */
  flushEvery = 0;
  /** What a power cut leaves, with `flushEvery`. */
  flushed: { items: readonly string[]; index: Index; term: Term; confState: ConfState } | undefined;
  /** The numbers of snapshots installed and taken. */
  installs = 0;
  snapshots = 0;
}

/** A state machine that is a list. */
export class ListMachine implements AnyStateMachine {
  failure: Error | undefined;
  readonly #storage: ListStorage;
  readonly #process: SimProcess;

  /** Called whenever the configuration changes. */
  onConfState: (confState: ConfState) => void = () => undefined;
  /** How long each call takes. */
  workMs = 0.1;
  /** Applies within the call instead. */
  isSynchronous = false;
  /** Maximum size of a snapshot piece. The caller's limit also applies. */
  pieceBytesMax = 64;

  constructor(storage: ListStorage, process: SimProcess) {
    this.#storage = storage;
    this.#process = process;
    storage.received = undefined;
  }

  applied(): AppliedState {
    const { index, term, confState } = this.#storage;
    return { index, term, confState };
  }

  apply(entries: readonly Entry[], confState: ConfState): Promise<void> | undefined {
    if (!this.isSynchronous) return this.#work().then(() => this.#apply(entries, confState));
    this.#apply(entries, confState);
    return undefined;
  }

  #apply(entries: readonly Entry[], confState: ConfState): void {
    if (this.failure !== undefined) throw this.failure;
    const changeAt = entries.findIndex(({ kind }) => kind === 'confChange');
    if (changeAt >= 0 && changeAt !== entries.length - 1) throw new Error('applied after a change');
    for (const entry of entries) {
      if (entry.index !== this.#storage.index + 1) throw new Error('applied out of order');
      this.#storage.index = entry.index;
      this.#storage.term = entry.term;
      const isText = entry.kind === 'normal' && entry.data.length > 0;
      if (isText) this.#storage.items.push(fromUtf8(entry.data));
    }
    this.#storage.confState = confState;
    this.#flush();
    if (entries.at(-1)?.kind === 'confChange') this.onConfState(confState);
  }

  durableAppliedIndex(): Index {
    const { flushEvery, flushed, index } = this.#storage;
    return flushEvery === 0 ? index : (flushed?.index ?? (0 as Index));
  }

  #flush(isForced = false): void {
    const { items, index, term, confState, flushEvery, flushed } = this.#storage;
    if (!isForced && index - (flushed?.index ?? 0) < flushEvery) return;
    this.#storage.flushed = { items: [...items], index, term, confState };
  }

  async snapshot(): Promise<StateSnapshot> {
    const { index, term, confState, items } = this.#storage;
    const bytes = utf8(JSON.stringify(items));
    this.#storage.snapshots += 1;
    await this.#work();
    let at = 0;
    return {
      id: `${this.#process.name.slice(-8)}${this.#storage.snapshots.toString(16).padStart(8, '0')}`,
      meta: { index, term, confState },
      header: utf8(String(items.length)),
      next: async (bytesMax) => {
        await this.#work();
        const piece = bytes.slice(at, at + Math.min(bytesMax, this.pieceBytesMax));
        at += piece.length;
        return piece.length === 0 ? undefined : piece;
      },
      close: () => undefined,
    };
  }

  async receive(_id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    await this.#work();
    this.#storage.received = undefined;
    const pieces: Uint8Array[] = [];
    return {
      write: async (piece) => {
        pieces.push(piece);
        await this.#work();
      },
      finish: async () => {
        await this.#work();
        const items = JSON.parse(fromUtf8(concatBytes(...pieces))) as string[];
        if (items.length !== Number(fromUtf8(header))) throw new Error('received half a list');
        this.#storage.received = { meta, items };
      },
      abort: async () => {
        await this.#work();
        if (this.#storage.received?.meta === meta) this.#storage.received = undefined;
      },
    };
  }

  async install(meta: SnapshotMeta): Promise<void> {
    const storage = this.#storage;
    const { received } = storage;
    if (received?.meta.index !== meta.index) throw new Error('installed what was not received');
    await this.#work();
    storage.items = [...received.items];
    storage.index = meta.index;
    storage.term = meta.term;
    storage.confState = meta.confState;
    storage.installedFrom = meta;
    storage.received = undefined;
    storage.installs += 1;
    this.#flush(true);
    this.onConfState(meta.confState);
    await this.#work();
  }

  async installed(): Promise<void> {
    await this.#work();
  }

  #work(): Promise<void> {
    return new Promise((resolve) => this.#process.schedule(this.workMs, resolve));
  }
}

/** One run of a member, from start to kill. */
export interface MemberLife {
  readonly process: FaultyProcess;
  readonly node: RaftNode;
  readonly wal: Wal;
  readonly machine: ListMachine;
  readonly stop: AbortController;
  readonly ended: Promise<unknown>;
}

/** A cluster of members, each with a disk and a list that outlive it. */
export class RaftCluster {
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  /** Every id ever created. Addresses are derived from ids, so no discovery is needed. */
  readonly ids: MemberId[];
  /** The initial voters; the others join later. */
  readonly #initial: readonly MemberId[];
  readonly disks = new Map<MemberId, SimDisk>();
  readonly lists = new Map<MemberId, ListStorage>();
  readonly lives = new Map<MemberId, MemberLife>();
  retention: LogRetention | undefined;
  segmentBytes = 64 * 1024;
  logger = nullLogger;
  settings: Partial<RaftSettings> = {};
  snapshotStream: Partial<SnapshotStreamSettings> = { stallMs: 500, resumeMs: 3_000 };

  constructor(seed: string, size: number) {
    checkEveryStep();
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
    this.ids = [];
    for (let i = 0; i < size; i++) this.addMachine();
    this.#initial = [...this.ids];
  }

  /** Adds a machine with an empty disk. A configuration change must still make it a member. */
  addMachine(): MemberId {
    const id = `00000000000000a${(this.ids.length + 1).toString(16)}` as MemberId;
    this.ids.push(id);
    this.disks.set(id, new SimDisk(this.simulator, id));
    this.lists.set(id, new ListStorage());
    return id;
  }

  /** The disk of a member; survives its processes. */
  disk(id: MemberId): SimDisk {
    const disk = this.disks.get(id);
    assert(disk !== undefined, 'the member exists', { id });
    return disk;
  }

  /** What a member applied; survives its processes. */
  list(id: MemberId): ListStorage {
    const list = this.lists.get(id);
    assert(list !== undefined, 'the member exists', { id });
    return list;
  }

  /** Starts a process for a member and opens its log, then runs the node after `pauseMs`. */
  async start(id: MemberId, pauseMs = 0): Promise<MemberLife> {
    const process = new FaultyProcess(this.simulator, id);
    const random = this.simulator.random.fork(`${id} ${this.simulator.eventCount}`);
    const { clock } = process;
    const { logger } = this;
    const installedSnapshot = this.list(id).installedFrom;
    const wal = await this.simulator.runUntilSettled(
      openWal({
        disk: this.disk(id).of(process),
        directory: 'wal',
        clusterId: CLUSTER,
        memberId: id,
        clock,
        random: random.fork('wal'),
        logger,
        segmentBytes: this.segmentBytes,
        durableAppliedIndex: this.list(id).index,
        isRetaining: true,
        ...(installedSnapshot && { installedSnapshot }),
      }),
    );
    const peersOf = (ids: readonly MemberId[]): readonly PeerOptions[] =>
      ids.map((each) => ({ id: each, address: `${each}:1`, name: each }));
    const { confState } = this.list(id);
    const transport = new PeerTransport({
      network: this.network.of(process),
      listenAddress: `${id}:1`,
      identity: wal.identity,
      peers: peersOf(confState.voters.length === 0 ? this.ids : membersOf(confState)),
      isMutuallyAuthenticated: false,
      storeSchema: 1,
      reconnectMaxMs: 200,
      snapshotStream: this.snapshotStream,
      clock,
      random: random.fork('transport'),
      logger,
    });
    const machine = new ListMachine(this.list(id), process);
    machine.onConfState = (next) => transport.setPeers(peersOf(membersOf(next)));
    const node = new RaftNode({
      memberId: id,
      initialVoters: this.#initial.includes(id) ? this.#initial : [],
      settings: { ...SETTINGS, ...this.settings },
      wal,
      transport,
      stateMachine: machine,
      clock,
      random: random.fork('core'),
      logger,
      ...(this.retention === undefined ? {} : { retention: this.retention }),
    });
    const stop = new AbortController();
    const run = (): Promise<void> => node.run(stop.signal);
    const ended = (pauseMs === 0 ? run() : delay(clock, pauseMs).then(run)).then(
      () => undefined,
      (error: unknown) => error,
    );
    const life = { process, node, wal, machine, stop, ended };
    this.lives.set(id, life);
    return life;
  }

  async startAll(): Promise<void> {
    for (const id of this.ids) await this.start(id);
  }

  /** Cuts the power of a member: unsynced bytes may be lost. */
  powerCut(id: MemberId): void {
    this.lives.get(id)?.process.kill();
    this.lives.delete(id);
    this.disk(id).powerCut();
    const list = this.list(id);
    if (list.flushEvery === 0) return;
    const { flushed } = list;
    list.items = [...(flushed?.items ?? [])];
    list.index = flushed?.index ?? (0 as Index);
    list.term = flushed?.term ?? (0 as Term);
    list.confState = flushed?.confState ?? simpleConfState([]);
  }

  leader(): MemberLife | undefined {
    const leaders = [...this.lives.values()].filter(({ node }) => node.leadership().isLeader);
    leaders.sort((a, b) => b.node.leadership().term - a.node.leadership().term);
    return leaders[0];
  }

  async untilLeader(): Promise<MemberLife> {
    const isSettled = (): boolean => {
      const leader = this.leader();
      if (leader === undefined) return false;
      const { leaderId } = leader.node.leadership();
      return [...this.lives.values()].every(({ node }) => node.leadership().leaderId === leaderId);
    };
    await this.simulator.runUntil('a leader is known', isSettled, 20_000);
    const leader = this.leader();
    assert(leader !== undefined, 'a leader is known');
    return leader;
  }

  /** Proposes a text through a member and waits until it has applied it; false if unknown. */
  async put(life: MemberLife, text: string, withinMs = 5_000): Promise<boolean> {
    const list = this.list(life.node.status().id);
    try {
      await this.simulator.runUntilSettled(life.node.propose(utf8(text)));
    } catch {
      await this.simulator.runFor(50);
      return false;
    }
    const endMs = this.simulator.nowMs + withinMs;
    const isOver = (): boolean => list.items.includes(text) || this.simulator.nowMs > endMs;
    await this.simulator.runUntil('the put ends', isOver, withinMs + 1_000);
    return list.items.includes(text);
  }

  async untilEqual(): Promise<readonly string[]> {
    const lists = [...this.lives.keys()].map((id) => this.list(id));
    const isEqual = (): boolean => new Set(lists.map(({ index }) => index)).size === 1;
    await this.simulator.runFor(300);
    await this.simulator.runUntil('all members applied the same', isEqual, 30_000);
    const [first] = lists;
    for (const { items } of lists) {
      if (items.join() !== first?.items.join()) throw new Error('the members differ');
    }
    return first?.items ?? [];
  }
}
