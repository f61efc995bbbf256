/** A stopped member on a real disk, with what it held, for tests of the salvage. */
import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { bytesId, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { openWal, type Entry, type HardState, type SnapshotMeta } from '../../../raft';
import { encodeFencedProposal } from '../../../raft/service';
import { salvageDamaged, type SalvageReport } from '../salvage-damaged';
import { openSnapshotFile, readState } from '../../file/snapshot-file';
import { encodeCommand, type CommandBody, type CommandOrigin } from '../../../store/command';
import { MemoryEngine, MemoryEngineSet, type KvEngine } from '../../../store/engine';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import { LevelFiles } from '../../../store/engine/level/level-files';
import type { LevelTable } from '../../../store/engine/level/formats/manifest';
import type { KeyValue } from '../../../store/kv';
import { decodeEntry } from '../../../store/replica';
import { StateRestore, StateStore } from '../../../store/state';
import { DEFAULT_TUNING, tuningWith } from '../../../store/tuning';

const clusterId = '00000000000000c1';
export const MEMBER_ID = '00000000000000a1';
const members = [{ memberId: MEMBER_ID, name: 'a', address: '127.0.0.1:1' }];
const requestId = { memberId: MEMBER_ID, incarnation: 1, counter: 1 };
/** Small blocks, and one record for each delete of more than a few keys. */
const tuning = tuningWith({
  level: { ...DEFAULT_TUNING.level, blockBytes: 1024 },
  batchLimits: { keysMax: 4, bytesMax: 1024 * 1024 },
});

const AS_MEMBER = { onFlushDamage: () => undefined };

/** What a member holds. */
export interface Content {
  readonly state: StateStore;
  readonly keys: ReadonlyMap<string, KeyValue>;
}

/** Writes a member's directory. A twin in memory applies every entry. */
export class MemberWriter {
  readonly root: string;
  readonly engine: KvEngine;
  readonly state: StateStore;
  readonly twin: StateStore;
  readonly #entries: Entry[] = [];
  readonly #close: () => Promise<void>;
  #isKilled = false;

  private constructor(
    root: string,
    engine: KvEngine,
    [state, twin]: readonly [StateStore, StateStore],
    close: () => Promise<void>,
  ) {
    this.root = root;
    this.engine = engine;
    this.state = state;
    this.twin = twin;
    this.#close = close;
  }

  static async open(root: string, isCompressed = false): Promise<MemberWriter> {
    mkdirSync(root);
    const disk = new RealDisk(root);
    const engines = new LevelEngineSet({ disk, root, tuning, isCompressed });
    const engine = await engines.open();
    const open = (on: KvEngine): Promise<StateStore> =>
      StateStore.open({ engine: on, clusterId, initialMembers: members, tuning, ...AS_MEMBER });
    const states = [await open(engine), await open(new MemoryEngine())] as const;
    return new MemberWriter(root, engine, states, () => engines.close().then(() => disk.close()));
  }

  get index(): number {
    return this.#entries.length;
  }

  async write(...commands: readonly (CommandBody & CommandOrigin)[]): Promise<void> {
    for (const command of commands) {
      const data = encodeFencedProposal(1, encodeCommand({ ...command, requestId }));
      const entry = { index: this.index + 1, term: 1, kind: 'normal', data } as unknown as Entry;
      this.#entries.push(entry);
      for (const state of this.#isKilled ? [this.twin] : [this.twin, this.state]) {
        await state.apply([decodeEntry(entry)], state.applied().confState);
      }
    }
  }

  /** Moves all that was written below level 0. */
  async merge(): Promise<void> {
    await this.state.flush();
    await this.engine.reclaim({ start: EMPTY_BYTES }, { isForced: true });
  }

  /** Later entries reach only the WAL. */
  kill(): void {
    this.#isKilled = true;
  }

  /** Ends without a flush. The WAL gets the entries after `released`, a batch for each. */
  async stop(released = this.state.durableAppliedIndex()): Promise<Content> {
    await this.#close();
    const disk = new RealDisk(this.root);
    const wal = await openWal({
      disk,
      directory: 'wal',
      clusterId,
      memberId: MEMBER_ID,
      clock: new RealClock(),
      random: new SeededRandom('wal'),
      logger: nullLogger,
      segmentBytes: 256 * 1024,
    });
    const hardState = { term: 1, vote: undefined, commitIndex: released } as HardState;
    const mark = { ...this.state.applied(), index: released } as SnapshotMeta;
    if (released > 0) await wal.installSnapshot(mark, hardState);
    for (let at = released; at < this.index; at += 16) {
      const entries = this.#entries.slice(at, at + 16);
      await new Promise<void>((onDurable) =>
        wal.save({ hardState, entries, mustSync: true, onDurable }),
      );
    }
    await wal.close();
    await disk.close();
    return contentOf(this.twin);
  }
}

/** A disposable copy of a member's directory. */
export class MemberCopy {
  readonly root: string;
  /** LevelDB's directory. */
  readonly level: string;

  constructor(original: string) {
    this.root = `${original}-copy`;
    this.level = join(this.root, 'state', '1');
    rmSync(this.root, { recursive: true, force: true });
    cpSync(original, this.root, { recursive: true });
  }

  /** The live tables, oldest file first. */
  async tables(): Promise<(LevelTable & { readonly path: string })[]> {
    const disk = new RealDisk(this.level);
    const tables = await new LevelFiles({ disk, directory: '.', location: this.level }).tables();
    await disk.close();
    return [...tables.values()]
      .sort((a, b) => a.number - b.number)
      .map((each) => ({ ...each, path: `${this.level}/${`${each.number}`.padStart(6, '0')}.ldb` }));
  }

  /** The paths of LevelDB's files with such a name. */
  files(pattern: RegExp): string[] {
    const names = readdirSync(this.level).filter((name) => pattern.test(name));
    return names.map((name) => join(this.level, name));
  }

  /** Salvages the directory, and restores the snapshot. */
  async salvage(
    allowAuthOff = true,
    disk = new RealDisk(this.root),
  ): Promise<Content & { report: SalvageReport }> {
    const target = `${this.root}.snapshot`;
    const report = await salvageDamaged({
      disk,
      location: this.root,
      clusterId,
      memberId: MEMBER_ID,
      scratch: new MemoryEngineSet(),
      convert: () => Promise.reject(new Error('The layout is old')),
      target,
      madeMs: 0,
      allowAuthOff,
      tuning,
    }).finally(() => disk.close());
    const file = await openSnapshotFile(target);
    const engine = new MemoryEngine();
    const revision = report.revision as KeyValue['modRevision'];
    const memberCount = members.length;
    const restore = new StateRestore({ engine, header: file.header, memberCount, revision });
    for await (const piece of readState(file)) await restore.write(piece);
    await restore.finish({ clusterId, members });
    return { ...(await contentOf(await StateStore.open({ engine, clusterId }))), report };
  }
}

async function contentOf(state: StateStore): Promise<Content> {
  const { keyValues } = await state.ranges.list({ start: EMPTY_BYTES, end: undefined }, {});
  return { state, keys: new Map(keyValues.map((pair) => [bytesId(pair.key), pair])) };
}
