/** A single member meets a damaged table, while clients use it. */
import { NO_CACHE } from '../../../../store/tuning';
import type { Random } from '../../../../base/ports/random';
import { checkAlarm, type DamageTime, type MemberEvent } from '../../check/alarm-check';
import { Violation } from '../../check/violation';
import { drawBetween } from '../../harness/draw-between';
import { drawProcessTuning } from '../../harness/process-tuning';
import { SideMember } from '../../harness/side-member';
import { damageTable, type Damage } from '../../harness/table-damage';
import { bulkValue, writePairs, type Pair } from '../../load/bulk';
import { underway, type Ongoing } from '../../../../testing/faults/table/fault';
import type { Scene } from '../fault';
import { followDamaged } from './follow-damaged';

const KIB = 1024;
const STATE_BYTES = [4 * KIB * KIB, 12 * KIB * KIB] as const;
const VALUE_BYTES = [16 * KIB, 128 * KIB] as const;
const FLUSH_BYTES_MAX = 512 * KIB;
/** The share of the writes that overwrite a key. */
const OVERWRITES = 0.2;
/** How long the member has the damage to itself, before clients read the keys. */
const DELAY_MS = [10, 2_000] as const;

/** Fills a new member, damages it, and follows it until it has raised the alarm or exited. */
export async function rotSingleMember(scene: Scene, time: DamageTime): Promise<Ongoing> {
  const { cluster, random } = scene;
  const member = await SideMember.prepare(cluster);
  const drawn = drawProcessTuning(random);
  // So that its few megabytes make many tables.
  const flushBytes = Math.min(drawn.flushBytes, FLUSH_BYTES_MAX);
  // A cache would keep the reads from the damage.
  const tuning = { ...drawn, flushBytes, ...NO_CACHE };
  const pairs = drawPairs(random);
  const stop = random.pick(['SIGTERM', 'SIGKILL'] as const);
  // LevelDB maps its tables into memory, so a running member would only die of a truncation.
  const damage: Damage = { kind: time === 'atRest' && random.below(4) === 0 ? 'truncate' : 'flip' };
  const delayMs = drawBetween(DELAY_MS, random);
  // A write may end the member, so only without one is every exit a violation.
  const isWriting = random.fork('writes').below(3) === 0;
  const done = member.use(async (kv) => {
    await member.startSound({ tuning });
    await writePairs(kv, pairs);
    if (time === 'atRest') await member.end(stop);
    const damaged = damageTable(member.directory, damage, random);
    if (damaged === undefined) throw new Error(`${member.name} has written no table`);
    const { table, what } = damaged;
    // Otherwise it would find the damage before it serves, as any small store does.
    const lazy = { ...tuning, verifiedFirstBytesMax: 0 };
    if (time === 'atRest') await member.start({ tuning: lazy });
    const events = await followDamaged({ member, kv, pairs, table, isWriting, delayMs });
    scene.count(`single members that ${outcomeOf(events)}`);
    const violation = checkAlarm(time, events);
    if (violation !== undefined)
      throw new Violation(violation.rule, `${what}; ${violation.message}`);
  });
  const when = time === 'atRest' ? `after ${stop}` : 'while it runs';
  return underway(done, `a table of ${member.name} is damaged ${when}`, []);
}

function outcomeOf(events: readonly MemberEvent[]): string {
  if (!events.some(({ kind }) => kind === 'serving')) return 'refused to start';
  if (events.some(({ kind }) => kind === 'exited')) return 'exited';
  const raised = events.findIndex((event) => event.kind === 'status' && event.hasAlarm);
  if (raised < 0) return 'did not meet their damage';
  const serves = events
    .slice(raised)
    .some((each) => each.kind === 'read' && each.result === 'right');
  return serves ? 'raised the alarm' : 'raised the alarm and could read nothing';
}

function drawPairs(random: Random): readonly Pair[] {
  const valueBytes = drawBetween(VALUE_BYTES, random);
  const length = drawBetween(STATE_BYTES, random) / valueBytes;
  return Array.from({ length }, (_, index): Pair => {
    const number = random.unit() < OVERWRITES ? random.below(index + 1) : index;
    return [`/keys/${String(number).padStart(6, '0')}`, bulkValue(valueBytes, random)];
  });
}
