/** Two transports on the simulated network, between which tests stream snapshots. */
import { concatBytes } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import type { Link, Network } from '../../base/ports/network';
import { SimNetwork, Simulator, type SimProcess } from '../../base/test-support/simulator';
import { simpleConfState, type Index, type MemberId, type SnapshotMeta, type Term } from '../core';
import { PeerTransport } from '../transport/peer-transport';
import type {
  SnapshotOffer,
  SnapshotSendResult,
  SnapshotSink,
  SnapshotStreamSettings,
  SnapshotVerdict,
  StateSnapshot,
} from '../transport/snapshot-types';

/** The sender, the receiver, and the size of a chunk. */
export const A: MemberId = '00000000000000a1' as MemberId;
export const B: MemberId = '00000000000000b1' as MemberId;
const CLUSTER = '00000000000000c1';
export const CHUNK = 100;

/** The position of a snapshot. */
export function meta(index: number): SnapshotMeta {
  return { index: index as Index, term: 3 as Term, confState: simpleConfState([A, B]) };
}

interface Kept {
  readonly offer: SnapshotOffer;
  readonly pieces: Uint8Array[];
  state: 'open' | 'finished' | 'aborted';
}

/** One end, which records the snapshots that it receives and their outcomes. */
class End {
  readonly transport: PeerTransport;
  readonly process: SimProcess;
  readonly kept: Kept[] = [];
  readonly complete: SnapshotOffer[] = [];
  verdict: SnapshotVerdict = { kind: 'wanted' };
  writeMs = 0.1;
  /** By default `writeMs`. */
  finishMs: number | undefined;
  writeFailure: Error | undefined;
  /** How long deleting a partial snapshot takes. */
  abortMs = 0;
  /** Why its sinks have failed. */
  readonly failed: string[] = [];
  unwrittenMax = 0;
  openMax = 0;

  constructor(net: Net, id: MemberId, wrap: (network: Network) => Network) {
    this.process = net.simulator.process(id);
    this.transport = new PeerTransport({
      network: wrap(net.network.of(this.process)),
      listenAddress: `${id}:1`,
      identity: {
        clusterId: CLUSTER,
        memberId: id,
        logId: '0000000000000001',
        incarnation: 1,
      },
      peers: [A, B].map((each) => ({ id: each, address: `${each}:1`, name: each })),
      isMutuallyAuthenticated: false,
      storeSchema: 1,
      reconnectMaxMs: 200,
      snapshotStream: {
        chunkBytesMax: CHUNK,
        chunksInFlight: 4,
        stallMs: 400,
        resumeMs: 5_000,
        ...net.settings,
      },
      clock: this.process.clock,
      random: net.simulator.random.fork(id),
      logger: nullLogger,
    });
  }

  start(): Promise<void> {
    return this.transport.start({
      receive: () => undefined,
      reportUnreachable: () => undefined,
      snapshots: {
        judge: () => Promise.resolve(this.verdict),
        open: (offer) => Promise.resolve(this.#open(offer)),
        failed: (_, reason) => this.failed.push(reason),
        complete: (offer) => this.complete.push(offer),
      },
    });
  }

  bytes(at = -1): Uint8Array {
    return concatBytes(...(this.kept.at(at)?.pieces ?? []));
  }

  #open(offer: SnapshotOffer): SnapshotSink {
    const kept: Kept = { offer, pieces: [], state: 'open' };
    this.kept.push(kept);
    this.openMax = Math.max(this.openMax, this.kept.filter(({ state }) => state === 'open').length);
    let writing = 0;
    return {
      write: async (chunk) => {
        writing += 1;
        this.unwrittenMax = Math.max(this.unwrittenMax, writing);
        await new Promise<void>((resolve) => this.process.schedule(this.writeMs, resolve));
        writing -= 1;
        if (this.writeFailure !== undefined) throw this.writeFailure;
        kept.pieces.push(chunk);
      },
      finish: async () => {
        await new Promise<void>((resolve) =>
          this.process.schedule(this.finishMs ?? this.writeMs, resolve),
        );
        kept.state = 'finished';
      },
      abort: async () => {
        if (this.abortMs > 0)
          await new Promise<void>((done) => this.process.schedule(this.abortMs, done));
        if (kept.state === 'open') kept.state = 'aborted';
      },
    };
  }
}

/** The simulated network between the two ends. */
export class Net {
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  settings: Partial<SnapshotStreamSettings> = {};
  /** May change a frame of a snapshot's link, or drop it with undefined. */
  meddle: (frame: Uint8Array, link: Link) => Uint8Array | undefined = (frame) => frame;
  /** Full chunks that left A. */
  sent = 0;
  /** The last one dialled. */
  link: Link | undefined;

  constructor(seed: string) {
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
  }

  async start(): Promise<{ a: End; b: End }> {
    const a = new End(this, A, (network) => this.#wrap(network));
    const b = new End(this, B, (network) => network);
    await a.start();
    await b.start();
    return { a, b };
  }

  snapshot(bytes: Uint8Array, index = 10): StateSnapshot & { reads: number; isClosed: boolean } {
    let at = 0;
    return {
      id: index.toString(16).padStart(16, '0'),
      meta: meta(index),
      header: Uint8Array.of(7),
      reads: 0,
      isClosed: false,
      next(bytesMax) {
        this.reads += 1;
        const piece = bytes.slice(at, at + bytesMax);
        at += piece.length;
        return Promise.resolve(piece.length === 0 ? undefined : piece);
      },
      close() {
        this.isClosed = true;
      },
    };
  }

  send(a: End, snapshot: StateSnapshot): Promise<SnapshotSendResult> {
    return a.transport.sendSnapshot(B, 5 as Term, snapshot, new AbortController().signal);
  }

  #wrap(network: Network): Network {
    return {
      listen: (address, accept) => network.listen(address, accept),
      dial: (address, protocol, handler) => {
        const link = network.dial(address, protocol, handler);
        if (protocol !== 'snapshot') return link;
        this.link = link;
        const send = link.send.bind(link);
        link.send = (frame) => {
          const changed = this.meddle(frame, link);
          if (frame.length > CHUNK) this.sent += 1;
          return changed === undefined || send(changed);
        };
        return link;
      },
    };
  }
}
