/** Compares retained history with the model (S71): what a member offers, and what it erases. */
import { hasCode } from '../../../base/error';
import type { KeyRange, Revision } from '../../../store/kv';
import type { EventPosition } from '../../../store/retained';
import { contains, pairsIn, select } from '../model/pairs';
import { toBytes } from '../model/plain';
import type { Read, Settings } from '../plan/plan';
import { filesWith } from '../subject/files';
import type { Member } from '../subject/member';
import { expect, expectSame, show } from './violation';

/** A shorter value could be in a file by chance. */
const SEARCHED = { bytes: 24, values: 40 } as const;

/** The member must keep what is neither old, erased nor in the way, and offer nothing else. */
export function checkReach(member: Member, settings: Settings, wallMs: number): void {
  const { retainedRevision } = member.state.retainer.reach();
  const { compactRevision } = member.position;
  const { keptFrom = Infinity, erasedBelow } = member.home;
  const expired = member.log.revisionBy(wallMs - settings.undeleteKeptMs);
  const mayGiveWay =
    settings.undeleteKeptMs === 0 || (settings.quotaBytes ?? settings.indexBytes) !== undefined;
  const most = Math.min(compactRevision, mayGiveWay ? Infinity : Math.max(keptFrom, expired));
  const least = Math.min(compactRevision, settings.undeleteKeptMs === 0 ? Infinity : erasedBelow);
  expect(
    least <= retainedRevision && retainedRevision <= most,
    `History is retained from revision ${retainedRevision}, instead of ${least} to ${most}`,
  );
}

/** The revision at `age` between the current one and `oldest`. */
function revisionAt(member: Member, oldest: number, age: number): Revision {
  const { revision } = member.position;
  const offset = age > 1 ? -1 : Math.floor((1 - age) * (revision - oldest));
  return Math.min(revision, Math.max(1, oldest + offset)) as Revision;
}

export async function checkRetainedList(
  member: Member,
  read: Extract<Read, { kind: 'retainedList' }>,
): Promise<void> {
  const oldest = (): number => member.state.retainer.reach().retainedRevision;
  const { revision: current } = member.position;
  const revision = revisionAt(member, oldest(), read.age);
  const isOffered = revision >= oldest() || revision === current;
  // A page of the largest values must stay below the size at which a list ends.
  const limit = Math.min(read.limit, 90);
  const request = { range: toBytes<KeyRange>(read.range), revision, limit };
  const found = await member.state.retained.list(request).catch((error: unknown) => {
    if (revision >= oldest() || !hasCode(error, 'STORE_COMPACTED')) throw error;
  });
  if (found === undefined) return;
  expect(isOffered, `Revision ${revision} was read, although it is not retained`);
  const pairs = pairsIn(member.log.model.keysAt(revision), read.range);
  const wanted = { revision: current, ...select(pairs, { limit, keysOnly: false }) };
  expectSame(`${show(read)} at revision ${revision}`, found, wanted);
}

export async function checkRetainedEvents(
  member: Member,
  read: Extract<Read, { kind: 'retainedEvents' }>,
): Promise<void> {
  const oldest = (): number => member.state.retainer.reach().eventsRevision;
  const { model } = member.log;
  const { revision: last } = member.position;
  const request = { range: toBytes<KeyRange>(read.range), noPuts: read.noPuts };
  let place: EventPosition = { revision: revisionAt(member, oldest(), read.age), sub: 0 };
  while (place.revision <= last && !member.isStopped) {
    const from: EventPosition = place;
    const isOffered = from.revision >= oldest();
    const page = await member.state.retained
      .events({ ...request, ...from })
      .catch((error: unknown) => {
        if (from.revision >= oldest() || !hasCode(error, 'STORE_COMPACTED')) throw error;
      });
    if (page === undefined) return;
    expect(isOffered, `The events of revision ${from.revision} were read, but are not retained`);
    place = page.next;
    const { length: before } = model.events(from.revision, place.revision - 1);
    const wanted = model
      .events(from.revision, place.revision)
      .slice(from.sub, before + place.sub)
      .filter(
        ({ kind, keyValue }) =>
          contains(read.range, keyValue.key) && !(read.noPuts && kind === 'put'),
      );
    expectSame(`${show(read)} from ${show(from)}`, page.events, wanted);
  }
}

/** After `defragmented`, no file may have a value that was replaced below that line's revision. */
export function checkErased(member: Member, revision: number): void {
  const versions = member.log.model.versions(member.log.model.now.revision);
  const isErased = ({ endRevision: end }: (typeof versions)[number]): boolean =>
    end > 0 && end < revision;
  const startOf = ({ pair }: (typeof versions)[number]): string =>
    pair.value.slice(0, SEARCHED.bytes);
  const kept = new Set(versions.filter((each) => !isErased(each)).map(startOf));
  const erased = versions
    .filter(isErased)
    .map(startOf)
    .filter((text) => text.length === SEARCHED.bytes && !kept.has(text));
  const stride = Math.ceil(erased.length / SEARCHED.values);
  const searched = erased.filter((_, at) => at % stride === 0);
  const files = [...filesWith(member.home.root, searched)];
  const { cache } = member.state;
  if (searched.some((text) => cache.holds(Buffer.from(text, 'latin1')))) files.push('the cache');
  expect(files.length === 0, `After "defragmented", an erased value is in ${files.join(', ')}`);
}
