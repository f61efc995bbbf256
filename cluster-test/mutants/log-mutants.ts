/** Bugs in the write-ahead log. */
import { sim, test, type Mutant } from './mutant';

const WAL = test('raft/wal/wal');
const DAMAGE = test('raft/wal/damage');

const SYNCED_END = test('raft/wal/synced-end');
const LOST_END = test('store/replica/recovery/lost-end');

/** Each is a name, a file of `raft/wal`, and a text with its replacement. */
const SYNCED_END_BUGS = [
  ['a start ignores it', 'recover', `unreached !== undefined && (`, `false && (`],
  ['a torn tail overrides it', 'recover', ` || verdict.kind === 'torn'))`, `))`],
  ['zeros override it', 'recover', `(verdict.kind === 'end' || `, `(`],
  ['an empty log ignores it', 'recover', `if (ends[0] === undefined) return`, `return`],
  ['healing ignores it', 'remains', ` && unreached === undefined;`, `;`],
  ['a loss is understated', 'assess', `unreached.lastIndex > end.index`, `false`],
  ['an inspection ignores it', 'inspect', `  damage ??= markUnreached(segments, ends);\n`, ``],
  ['it outlives a repair', 'rewrite', `synced?.sequence ?? 0`, `0`],
  ['another log counts', 'synced-end', `end.logId === last.logId && `, ``],
  ['segments do not count', 'synced-end', `a.sequence - b.sequence || `, ``],
  ['no checksum', 'synced-end', `!== view.getUint32(CRC_AT, true))`, `=== 0)`],
  ['it names a new segment', 'log-writer', `: this.#syncedSequence,`, `: this.#sequence,`],
  ['it names the next batch', 'log-writer', `batch: this.#batch, ..`, `batch: this.#batch + 1, ..`],
  ['one slot', 'end-recorder', `(this.#count % SLOTS) * BLOCK_BYTES`, `0`],
  ['no allocation', 'end-recorder', `isFirst ? SLOTS * BLOCK_BYTES : `, ``],
  ['no sync', 'end-recorder', `    await this.#file.sync();\n`, ``],
  ['no sync of its name', 'end-recorder', `if (isFirst) await`, `if (false) await`],
  ['too late', 'end-recorder', `DELAY_MS = 50`, `DELAY_MS = 150`],
  ['a close drops it', 'end-recorder', `    this.#enqueue();\n`, ``],
  ['a full disk is fatal', 'end-recorder', `isNoSpace(error)`, `false`],
  ['it outlasts a failed log', 'wal', `() => this.#recorder.stop()`, `() => undefined`],
] as const;

/** Mutants of the WAL's syncing and recovery. */
export const LOG_MUTANTS: readonly Mutant[] = [
  ...SYNCED_END_BUGS.map(([name, file, old, next]) => ({
    name: `synced end: ${name}`,
    rule: 'R70',
    patches: [{ file: `raft/wal/${file}.ts`, old, new: next }],
    killers: [SYNCED_END],
  })),
  ...Object.entries({ 'no voter records it': 'false', 'every voter records it': 'true' }).map(
    ([name, next]) => ({
      name: `synced end: ${name}`,
      rule: 'S6',
      patches: [
        {
          file: 'store/replica/join-parts.ts',
          old: `isSoleVoter(state.current, config.memberId)`,
          new: next,
        },
      ],
      killers: [LOST_END],
    }),
  ),
  {
    name: 'synced end: the second copy takes over 5 s',
    rule: 'S6',
    patches: [{ file: 'store/tuning.ts', old: `4_500`, new: `5_500` }],
    killers: [LOST_END],
  },
  {
    name: '17 no sync of the directory after a rename',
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
    name: 'a batch with a sector of zeros stays the last',
    rule: 'R63',
    patches: [
      { file: 'raft/wal/record.ts', old: `#hasMasked ||= isMasked`, new: `#hasMasked = isMasked` },
    ],
    killers: [test('raft/wal/rot')],
  },
  {
    name: '18 a write goes on after a failed sync',
    rule: 'R61',
    patches: [
      {
        file: 'raft/wal/log-writer.ts',
        old: `    await active.file.writeAndSync(this.#offset, bytes);`,
        new:
          `    try {\n      await active.file.writeAndSync(this.#offset, bytes);\n    } catch {\n` +
          `      await active.file.writeAndSync(this.#offset, bytes);\n    }`,
      },
    ],
    killers: [WAL, DAMAGE],
  },
  {
    name: '19 the log is cut at the first bad record, whatever follows',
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
    name: '19b a suspect tail is cut',
    rule: 'R63',
    patches: [
      {
        file: 'raft/wal/damage.ts',
        old: `  return { kind: 'suspect', at: badAt };`,
        new:
          `  const to = Math.min(alignSector(coveredEnd), bytes.length);\n` +
          `  return { kind: 'torn', to, highestBatch: batch, hardState: undefined };`,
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
          `      const seal: Seal = {\n        batch: number,\n        recordCount: records.length,\n` +
          `        firstIndex: first.index as Index,\n        lastIndex: lastIndex as Index,\n` +
          `        lastTerm: lastTerm as Term,\n        hardState,\n      };\n` +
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
    name: 'the last batch is not copied on open',
    rule: 'R61',
    patches: [
      {
        file: 'raft/wal/batch.ts',
        old: `  return batch.records.filter(\n`,
        new: `  if (batch.start >= 0) return [];\n  return batch.records.filter(\n`,
      },
    ],
    killers: [WAL, DAMAGE, sim()],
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
  {
    name: 'a member with a cut log campaigns',
    rule: 'R65',
    patches: [
      {
        file: 'raft/core/election.ts',
        old: `if (!reachesLostEnd(state, state.log.lastPosition)) return false;`,
        new: ``,
      },
    ],
    killers: [test('raft/embedded/holes')],
  },
  {
    name: 'a member with a cut log votes by what is left',
    rule: 'R65',
    patches: [{ file: 'raft/core/election.ts', old: ` && reachesLostEnd(state, last)`, new: `` }],
    killers: [test('raft/embedded/holes')],
  },
];
