/**
 * Changes records behind a running member's back, with valid checksums. A flipped bit does that
 * only if LevelDB merges its table before any check, and it seldom hits one of the small tables.
 */
import { readAll, type KvEngine } from '../../../store/engine';
import { NAMESPACE } from '../../../store/mvcc';
import { ALL } from '../model/plain';
import type { Read, Revert } from '../plan/plan';
import { read, unlessExplained, write } from './client-steps';
import type { World } from './world';

/** Values by their keys, which have one character for each byte. */
type Records = ReadonlyMap<string, Uint8Array>;

/** The reads meet the damage before a scrub does, or a compaction removes it. */
const READS: readonly Read[] = [
  { kind: 'pages', range: ALL, revision: 0, limit: 50 },
  { kind: 'hash', revision: 0 },
  { kind: 'retainedEvents', range: ALL, age: 1, noPuts: false },
];
const CHANGES = String.fromCharCode(NAMESPACE.change);

export async function revert(world: World, step: Revert): Promise<void> {
  world.liftFault();
  await world.wait(unlessExplained(world, world.member, change(world, step)), 'a revert');
  if (step.isRead) await world.wait(read(world, world.member, READS), 'the reads after a revert');
}

async function change(world: World, step: Revert): Promise<void> {
  const { member } = world;
  const { engine } = member.state.fileSource;
  const before: Records = step.writes.length === 0 ? new Map() : await recordsOf(engine);
  await write(world, step.writes);
  const after = await recordsOf(engine);
  const keys = chosenKeys(differingKeys(before, after), step);
  if (keys.length === 0) return;
  const batch = engine.batch();
  for (const key of keys) {
    const value = before.get(key);
    if (value === undefined) batch.delete(Buffer.from(key, 'latin1'));
    else batch.put(Buffer.from(key, 'latin1'), value);
  }
  world.isDamaged = true;
  await batch.write();
}

async function recordsOf(engine: KvEngine): Promise<Records> {
  const entries = await readAll(engine, { start: new Uint8Array(0) });
  return new Map(entries.map(({ key, value }) => [Buffer.from(key).toString('latin1'), value]));
}

function differingKeys(before: Records, after: Records): string[] {
  const differs = (key: string): boolean => {
    const old = before.get(key);
    const current = after.get(key);
    return old === undefined || current === undefined || Buffer.compare(old, current) !== 0;
  };
  return [...new Set([...before.keys(), ...after.keys()])].filter(differs).sort();
}

function chosenKeys(keys: readonly string[], step: Revert): string[] {
  const namespaces = step.isRead ? [CHANGES] : [...new Set(keys.map((key) => key[0]))];
  const namespace = namespaces[Math.floor(step.namespaceShare * namespaces.length)];
  const within = keys.filter((key) => key[0] === namespace);
  const first = Math.floor(step.recordShare * within.length);
  return within.slice(first, first + step.count);
}
