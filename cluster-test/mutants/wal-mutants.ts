/** Bugs in the write-ahead log. */
import { cluster, sim, test, type Mutant } from './mutant';

const WAL = test('raft/wal/wal');
const DAMAGE = test('raft/wal/damage');

/** Each loses a synced record, or keeps one that was never whole. */
export const WAL_MUTANTS: readonly Mutant[] = [
  {
    name: 'no sync of the directory after a rename',
    rule: 'R62',
    patches: [
      {
        file: 'raft/wal/segment-files.ts',
        old: `    await this.rename(source, name);`,
        new: `    await this.#disk.rename(this.path(source), this.path(name));`,
      },
    ],
    killers: [WAL, DAMAGE, sim()],
  },
  {
    name: 'a write goes on after a failed sync',
    rule: 'R61',
    patches: [
      {
        file: 'raft/wal/log-writer.ts',
        old: `    await active.file.writeAndSync(this.#offset, bytes);`,
        new:
          `    try {\n      await active.file.writeAndSync(this.#offset, bytes);\n` +
          `    } catch {\n      await active.file.writeAndSync(this.#offset, bytes);\n    }`,
      },
    ],
    killers: [WAL, DAMAGE],
  },
  {
    // The write nearly always wins the race against the next request, unless it is preempted.
    name: "the WAL's thread responds before it writes from a shared buffer",
    rule: 'R91',
    patches: [
      {
        file: 'base/node/disk/disk-worker.ts',
        old: `new ArrayBuffer(DATA_BYTES)`,
        new: `new SharedArrayBuffer(DATA_BYTES)`,
      },
      {
        file: 'base/node/disk/disk-worker.ts',
        old: `postMessage(request, [buffer])`,
        new: `postMessage(request)`,
      },
      {
        file: 'base/node/disk/disk-worker.ts',
        old: `    port.postMessage(response, [buffer]);\n`,
        new: ``,
      },
      {
        file: 'base/node/disk/disk-worker.ts',
        old: `let written = 0;`,
        new: `port.postMessage({ number, buffer }); let written = 0;`,
      },
    ],
    killers: [test('base/node/disk/real-disk'), cluster('preempt,stop-leader')],
  },
  {
    name: 'the log is cut at the first bad record, whatever follows',
    rule: 'R63',
    patches: [
      {
        file: 'raft/wal/damage.ts',
        old: `      return { kind: 'rot', at: badAt, laterAt: at };`,
        new:
          `      const to = Math.min(alignSector(lastNonZero + 1), bytes.length);\n` +
          `      return { kind: 'torn', to, highestBatch: found.batch, hardState: undefined };`,
      },
    ],
    killers: [DAMAGE],
  },
  {
    name: 'a batch without its seal is kept',
    rule: 'R61',
    patches: [
      {
        file: 'raft/wal/segment.ts',
        old: `    if (header === undefined || header.prevChain !== chain) return { badAt: at };`,
        new:
          `    if (header === undefined || header.prevChain !== chain) {\n` +
          `      const last = records.at(-1);\n` +
          `      const first = records.find(({ index }) => index > 0);\n` +
          `      if (last === undefined || first === undefined || number === undefined) {\n` +
          `        return { badAt: at };\n      }\n` +
          `      const hardState = decodeHardState((records[0] as ScannedRecord).payload);\n` +
          `      const { index: lastIndex, term: lastTerm } = last;\n` +
          `      const seal: Seal = {\n        batch: number,\n` +
          `        recordCount: records.length,\n        firstIndex: first.index,\n` +
          `        lastIndex,\n        lastTerm,\n` +
          `        hardState,\n      };\n` +
          `      const batch = { start: start.at, chainBefore: start.chain, records, seal };\n` +
          `      return { batch, end: alignSector(at), chain };\n    }`,
      },
      {
        file: 'raft/wal/segment.ts',
        old: `import { decodeSeal, type Seal } from './payload';`,
        new: `import { decodeHardState, decodeSeal, type Seal } from './payload';`,
      },
    ],
    killers: [DAMAGE, WAL],
  },
  {
    name: 'bytes beyond prevEnd count',
    rule: 'R63',
    patches: [
      {
        file: 'raft/wal/recover.ts',
        old: `const scan = this.#scan(bytes, header, next.prevEnd);`,
        new: `const scan = this.#scan(bytes, header, bytes.length);`,
      },
    ],
    killers: [WAL, DAMAGE, sim()],
  },
];
