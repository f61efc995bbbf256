/** Commands, random histories and random damage for tests of the salvage. */
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Random } from '../../../base/ports/random';
import type { AuthChange } from '../../../store/auth';
import { optimisticPutTxn, type CommandBody, type CommandOrigin } from '../../../store/command';
import type { Operation, Revision } from '../../../store/kv';
import type { Content, MemberCopy, MemberWriter } from './salvaged-member';

export const KEYS = 120;
export const keyOf = (n: number): Uint8Array => utf8(`/k/${String(n).padStart(3, '0')}`);
export const valueOf = (text: string): Uint8Array => utf8(`<${text}>`.padEnd(100, '.'));
export const leaseOf = (n: number): string => String(n).padStart(16, '0');
export const put = (
  n: number,
  text: string,
  leaseId = NO_ID,
): Extract<Operation, { kind: 'put' }> => ({
  kind: 'put',
  key: keyOf(n),
  value: valueOf(text),
  leaseId,
  withPrevious: false,
});
export const remove = (from: number, to = from + 1): CommandBody => ({
  kind: 'deleteRange',
  range: { start: keyOf(from), end: keyOf(to) },
  withPrevious: false,
});
const auth = (change: AuthChange): CommandBody => ({ kind: 'auth', change });
export const ENABLE_AUTH: readonly CommandBody[] = [
  auth({ kind: 'userAdd', user: 'root', passwordHash: 'hash of root' }),
  auth({ kind: 'userGrantRole', user: 'root', role: 'root' }),
  auth({ kind: 'enable', tokenSecret: 'secret' }),
];

export function edit(path: string, change: (bytes: Buffer) => unknown): void {
  const bytes = fs.readFileSync(path);
  change(bytes);
  fs.writeFileSync(path, bytes);
}

export const flip = (path: string, at: number, bit = 0): void =>
  edit(path, (bytes) => bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at));

async function randomCommand(
  random: Random,
  { twin, index }: MemberWriter,
): Promise<CommandBody & CommandOrigin> {
  const n = random.below(KEYS);
  const leaseId = leaseOf(1 + random.below(4));
  const write = put(n, `value ${index}`, random.below(5) === 0 ? leaseId : NO_ID);
  const other = keyOf(random.below(2) === 0 ? n : random.below(KEYS));
  const { keyValue } = await twin.ranges.get(other, 0 as Revision);
  const { compare } = optimisticPutTxn(
    other,
    EMPTY_BYTES,
    keyValue?.modRevision ?? (0 as Revision),
  );
  const past = Math.max(1, twin.revision() - random.below(40)) as Revision;
  const read = { range: { key: other }, revision: past, limit: 0, keysOnly: false };
  const txn = (...success: Operation[]): CommandBody => ({
    kind: 'txn',
    txn: { compare, success, failure: [] },
  });
  const writeId = { sessionId: 1, token: 7, sequence: index + random.below(3), firstPending: 1 };
  const rare: CommandBody[] = [
    remove(n, n + 12),
    { kind: 'leaseGrant', leaseId, ttlSeconds: 1 + index },
    { kind: 'leaseGrant', leaseId, ttlSeconds: 1 + index },
    { kind: 'leaseRevoke', leaseId },
    { kind: 'compact', revision: past },
    auth({ kind: 'roleAdd', role: `role ${index}` }),
    txn({ ...write, value: EMPTY_BYTES, ignoreValue: true }),
    txn({ kind: 'range', ...read, countOnly: false }, write),
  ];
  const common = [write, write, { ...write, writeId }, txn(write), txn(write), remove(n)];
  return random.pick(random.below(6) === 0 ? rare : common);
}

/** Writes a history with tables at several levels, and stops the member. */
export async function fillAtRandom(writer: MemberWriter, random: Random): Promise<Content> {
  const run = async (commands: number): Promise<void> => {
    for (let i = 0; i < commands; i++) await writer.write(await randomCommand(random, writer));
    if (random.below(3) === 0) await writer.state.indexStore.store();
    for (let slices = random.below(4); slices > 0; slices--) await writer.state.compactSlice(40);
  };
  await writer.write({ kind: 'openSession', token: 7, sessionsMax: 4 });
  if (random.below(2) === 0) await writer.write(...ENABLE_AUTH);
  await run(200);
  await writer.merge();
  const flushes = [0, writer.index];
  for (let left = random.below(4); left > 0; left--) {
    await run(60);
    await writer.state.flush();
    flushes.push(writer.index);
  }
  await run(random.pick([0, 30]));
  writer.kill();
  await run(random.pick([0, 10, 60, 60]));
  const released = random.below(3) === 0 ? random.pick(flushes) : (flushes.at(-1) as number);
  return writer.stop(released);
}

/** Damages one file, and says how. */
export function damageAtRandom(copy: MemberCopy, random: Random): string {
  const wal = join(copy.root, 'wal');
  const others = [
    ...copy.files(/^(MANIFEST|CURRENT)|\.log$/),
    join(copy.root, 'state', 'CURRENT-STATE'),
    ...fs.readdirSync(wal).map((name) => join(wal, name)),
  ];
  const tables = copy.files(/\.ldb$/);
  const path = random.pick(random.below(4) === 0 || tables.length === 0 ? others : tables);
  const used = fs.existsSync(path) ? fs.readFileSync(path).findLastIndex((byte) => byte > 0) : -1;
  if (used < 0) return 'nothing';
  // A table has its position and its users first, and its index last.
  const anywhere = random.below(used + 1);
  const at = random.pick([anywhere, anywhere >> 2, anywhere >> 2, used - (anywhere >> 4)]);
  // Zeros or a cut at the end of a WAL are what a crash leaves.
  const kinds = ['flip', 'garbage', 'garbage', 'garbage', 'zeros', 'zeros', 'cut', 'remove'];
  const kind = path.startsWith(wal) ? 'flip' : random.pick(kinds);
  if (kind === 'flip') flip(path, at, random.below(8));
  else if (kind === 'garbage') edit(path, (bytes) => Buffer.from(random.bytes(8)).copy(bytes, at));
  else if (kind === 'zeros') edit(path, (bytes) => bytes.subarray(at, at + 512).fill(0));
  else if (kind === 'cut') fs.truncateSync(path, at);
  else fs.rmSync(path);
  return `${kind} ${basename(path)} ${at}`;
}
