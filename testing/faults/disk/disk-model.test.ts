/** The model reaches every state that it promises, and no other. */
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { DiskModel, drawSeverity, type Operation } from './disk-model';

const create = (path: string, inode = 1n): Operation => ({ kind: 'create', path, inode, mode: 0 });
const mkdir = (path: string, inode: bigint): Operation => ({ kind: 'mkdir', path, inode, mode: 0 });
const rename = (path: string, to: string): Operation => ({ kind: 'rename', path, to });
const remove = (path: string): Operation => ({ kind: 'remove', path });
const truncate = (size: number): Operation => ({ kind: 'truncate', inode: 1n, size });
const sync = (inode: bigint | 'root', overlapped = 0): Operation => ({
  kind: 'sync',
  inode,
  overlapped,
});
const write = (offset: number, text: string, inode = 1n): Operation => ({
  kind: 'write',
  inode,
  offset,
  bytes: Buffer.from(text),
});

const DURABLE = [create('f'), write(0, 'aa'), sync(1n), sync('root')];
const REPLACEMENT = [create('t', 2n), write(0, 'bb', 2n)];

/** The tree after a cut with pages of two bytes. A dot is a zero byte. */
function afterCut(operations: readonly Operation[], seed: number): string {
  const model = new DiskModel();
  const random = new SeededRandom(`${seed}`);
  for (const operation of operations) model.apply(operation);
  model.cut({ ...drawSeverity(random), pageBytes: 2 }, random);
  const entries = [...model.tree].map(([path, { bytes }]) =>
    bytes === undefined ? path : `${path}=${bytes.toString().replaceAll('\0', '.')}`,
  );
  return entries.sort().join(' ');
}

/** Operations after `DURABLE`, and all their outcomes. */
const CASES: Record<string, readonly [readonly Operation[], string]> = {
  'synced data stays': [[], 'f=aa'],
  'any appended page is lost': [
    [write(2, 'bbcc')],
    'f=aa|f=aa..|f=aabb|f=aa....|f=aabb..|f=aa..cc|f=aabbcc',
  ],
  'a page has any of its versions': [[write(0, 'b'), write(1, 'c')], 'f=aa|f=ba|f=bc'],
  'a truncation is lost, also in part': [[truncate(1)], 'f=aa|f=a|f=a.'],
  'truncated bytes do not return after a sync': [[truncate(1), sync(1n), truncate(2)], 'f=a|f=a.'],
  'a sync misses a concurrent write': [[write(0, 'bb'), write(0, 'cc'), sync(1n, 1)], 'f=bb|f=cc'],
  'a sync misses a concurrent removal': [[remove('f'), sync('root', 1)], 'f=aa|'],
  'a file sync does not cover the name': [[...REPLACEMENT, sync(2n)], 'f=aa|f=aa t=bb'],
  'a rename is atomic': [[...REPLACEMENT, sync(2n), rename('t', 'f')], 'f=aa|f=aa t=bb|f=bb'],
  'a directory sync does not cover contents': [
    [...REPLACEMENT, rename('t', 'f'), sync('root')],
    'f=|f=..|f=bb',
  ],
  'a removal overtakes a creation': [[create('g', 2n), remove('f')], 'f=aa|f=aa g=|g=|'],
  'one name keeps its order': [[rename('f', 'g'), create('f', 2n)], 'f=aa|g=aa|f= g=aa'],
  'one file keeps its order': [
    [{ kind: 'link', path: 'f', to: 'g' }, remove('f')],
    'f=aa|f=aa g=aa|g=aa',
  ],
  'a reused inode number is another file': [
    [remove('f'), create('f'), write(0, 'bb'), sync(1n)],
    'f=aa||f=bb',
  ],
  'a synced directory is lost with its name': [
    [mkdir('d', 3n), create('d/g', 2n), sync(3n)],
    'f=aa|d d/g= f=aa',
  ],
  'a moved file is in one directory': [
    [mkdir('d', 3n), rename('f', 'd/f')],
    'f=aa|d f=aa|d d/f=aa',
  ],
  'a sync covers what a move depends on': [
    [mkdir('d', 3n), rename('f', 'd/f'), sync(3n)],
    'd d/f=aa',
  ],
};

t.test('the outcomes of a cut', (t) => {
  for (const [name, [operations, expected]] of Object.entries(CASES)) {
    const outcomes = Array.from({ length: 500 }, (_, seed) =>
      afterCut([...DURABLE, ...operations], seed),
    );
    t.strictSame([...new Set(outcomes)].sort(), expected.split('|').sort(), name);
  }
  t.end();
});

t.test('a synced byte that was not changed since survives, and a seed repeats its cut', (t) => {
  const failed: number[] = [];
  for (let seed = 0; seed < 1_000; seed++) {
    const random = new SeededRandom(`operations ${seed}`);
    const operations = [...DURABLE];
    let current = 'aa';
    let safe: (string | undefined)[] = ['a', 'a'];
    for (const letter of 'bcdefghijklm') {
      const at = random.below(20);
      const kind = random.pick(['write', 'write', 'write', 'truncate', 'sync'] as const);
      const text = letter.repeat(1 + random.below(5));
      const head = current.padEnd(at, '.').slice(0, at);
      operations.push({ write: write(at, text), truncate: truncate(at), sync: sync(1n) }[kind]);
      if (kind === 'sync') safe = current.split('');
      else {
        current = kind === 'write' ? head + text + current.slice(at + text.length) : head;
        safe.fill(undefined, at, kind === 'write' ? at + text.length : undefined);
      }
    }
    const left = afterCut(operations, seed);
    const isWhole = safe.every((byte, at) => byte === undefined || byte === left['f='.length + at]);
    if (!isWhole || left !== afterCut(operations, seed)) failed.push(seed);
  }
  t.strictSame(failed, []);
  t.end();
});
