/**
 * Compares reads with the model. Writes may overlap a read, so its response says at which revision
 * it was made. That must lie between the member's revisions before and after the call.
 */
import { isDeepStrictEqual } from 'node:util';
import { emptyHash128, hash128 } from '../../../base/encoding/hash128';
import { hasCode } from '../../../base/error';
import { EncodedPairs } from '../../../store/etcd/proto';
import type { KeyRange, ListOptions, ListResult, Revision, Txn } from '../../../store/kv';
import type { PickedPairs } from '../../../store/mvcc';
import type { SizesPage } from '../../../store/version-size';
import { whyUnreadable, type Model, type Position } from '../model/model';
import { contains, pairsIn, select } from '../model/pairs';
import { ALL, toBytes, toPlain, type Pair } from '../model/plain';
import { resolve, type Read } from '../plan/plan';
import type { Member } from '../subject/member';
import { checkRetainedEvents, checkRetainedList } from './retained';
import { expect, expectSame, show } from './violation';

type Of<Kind> = Extract<Read, { kind: Kind }>;

const LOCAL = { serializable: true } as const;

/** Throws the store's error, unless the model explains it. */
export async function checkRead(member: Member, planned: Read): Promise<void> {
  const read = resolve(planned, member.position);
  switch (read.kind) {
    case 'get':
    case 'count':
    case 'list':
      await checkKeys(member, read);
      return;
    case 'pages':
      return checkPages(member, read);
    case 'readTxn':
      return checkTxn(member, read);
    case 'leaseKeys':
      return checkLeaseKeys(member, read);
    case 'hash':
      return checkHash(member, read);
    case 'sizes':
      return checkSizes(member, read);
    case 'retainedList':
      return checkRetainedList(member, read);
    case 'retainedEvents':
      return checkRetainedEvents(member, read);
  }
}

/** The response, with every position that the member had meanwhile. */
async function during<T>(
  member: Member,
  call: () => Promise<T>,
): Promise<{ readonly outcome: PromiseSettledResult<T>; readonly positions: Position[] }> {
  const first = member.state.applied().index;
  const [outcome] = await Promise.allSettled([call()]);
  const length = member.state.applied().index - first + 1;
  return { outcome, positions: Array.from({ length }, (_, i) => member.log.positionAt(first + i)) };
}

/** A response of a read at `revision`; undefined if that has failed as the model says. */
async function readAt<T>(
  member: Member,
  revision: number,
  call: () => Promise<T>,
  revisionOf: (response: T) => number,
): Promise<T | undefined> {
  const { outcome, positions } = await during(member, call);
  if (outcome.status === 'rejected') {
    const codes = positions.flatMap((position) => whyUnreadable(revision, position) ?? []);
    if (codes.some((code) => hasCode(outcome.reason, code))) return undefined;
    throw outcome.reason;
  }
  const found = revisionOf(outcome.value);
  const isReadable = positions.some(
    (each) => each.revision === found && whyUnreadable(revision, each) === undefined,
  );
  expect(isReadable, `A read at revision ${revision} succeeded at revision ${found}`);
  return outcome.value;
}

/** Returns the pairs of the response, as the model has them. */
async function checkKeys(
  member: Member,
  read: Of<'get' | 'count' | 'list'>,
): Promise<Pair[] | undefined> {
  const { store, log } = member;
  const options = { ...LOCAL, revision: read.revision as Revision };
  const call = (): Promise<{ readonly revision: number }> => {
    if (read.kind === 'get') return store.get(Buffer.from(read.key, 'latin1'), options);
    const range = toBytes<KeyRange>(read.range);
    if (read.kind === 'count') return store.count(range, options);
    const wanted = { ...toBytes<ListOptions>(read), ...options };
    return read.withCount ? listEncoded(store, range, wanted) : store.list(range, wanted);
  };
  const found = await readAt(member, read.revision, call, ({ revision }) => revision);
  if (found === undefined) return undefined;
  const { revision } = found;
  const pairs = pairsIn(
    log.model.keysAt(read.revision || revision),
    'key' in read ? read : read.range,
  );
  if (read.kind !== 'list') {
    const wanted = read.kind === 'get' ? { keyValue: pairs[0] } : { count: pairs.length };
    expectSame(show(read), found, { revision, ...wanted });
    return pairs;
  }
  const all = select(pairs, read);
  const page = withinSize(all, (found as typeof found & typeof all).keyValues.length);
  const count = read.withCount ? pairs.length : undefined;
  expectSame(show(read), found, { revision, ...page, count });
  return page.keyValues;
}

/** Lists as etcd's API does, which always counts: the pairs are encoded from their records. */
async function listEncoded(
  store: Member['store'],
  range: KeyRange,
  options: ListOptions,
): Promise<ListResult> {
  const encoded = new EncodedPairs();
  const { offset, ...found }: ListResult & PickedPairs = await store.list(range, {
    ...options,
    onRecord: (record) => encoded.addRecord(record),
  });
  return offset === undefined ? found : { ...found, keyValues: encoded.decode() };
}

/** A page may also end once it has about 4 MiB. */
function withinSize<T extends ReturnType<typeof select>>(page: T, length: number): T {
  const keyValues = page.keyValues.slice(0, length);
  const bytes = keyValues.reduce((sum, { value }) => sum + value.length, 0);
  return length < page.keyValues.length && bytes > 4e6 ? { ...page, keyValues, more: true } : page;
}

async function checkPages(member: Member, { range, limit, ...read }: Of<'pages'>): Promise<void> {
  const revision = read.revision || member.position.revision;
  const options = { kind: 'list', revision, limit, keysOnly: false, withCount: true } as const;
  for (let { start } = range; ;) {
    const last = (await checkKeys(member, { ...options, range: { ...range, start } }))?.at(-1);
    if (last === undefined) return;
    start = `${last.key}\0`;
  }
}

async function checkTxn(member: Member, { txn }: Of<'readTxn'>): Promise<void> {
  const { outcome, positions } = await during(member, () => member.state.read(toBytes<Txn>(txn)));
  const verdicts = positions.map((position) =>
    member.log.model.restored(position, 0).apply({ kind: 'txn', txn }),
  );
  if (outcome.status === 'rejected') {
    if (verdicts.some((each) => 'error' in each && hasCode(outcome.reason, each.error))) return;
    throw outcome.reason;
  }
  const { revision } = outcome.value;
  const wanted = verdicts.find((each) => 'result' in each && each.result.revision === revision);
  expectSame(show(txn), { kind: 'txn', result: outcome.value }, wanted);
}

async function checkLeaseKeys(member: Member, { leaseId }: Of<'leaseKeys'>): Promise<void> {
  const { outcome, positions } = await during(member, () => member.store.attachedKeys(leaseId));
  if (outcome.status === 'rejected') throw outcome.reason;
  const possible = positions.map(({ revision }) =>
    pairsIn(member.log.model.keysAt(revision), ALL)
      .filter((pair) => pair.leaseId === leaseId)
      .map(({ key }) => key),
  );
  const found = toPlain(outcome.value);
  const wanted = possible.find((keys) => isDeepStrictEqual(keys, found)) ?? possible[0];
  expectSame(`The keys of lease ${leaseId}`, found, wanted);
}

async function checkHash(member: Member, read: Of<'hash'>): Promise<void> {
  const { revision: currentRevision, compactRevision } = member.position;
  const call = () => member.store.historyHash(read.revision as Revision);
  const found = await readAt(member, read.revision, call, (each) => each.currentRevision);
  if (found === undefined) return;
  const revision = read.revision || currentRevision;
  const hash = hashOf(member.log.model, revision, compactRevision);
  expectSame(show(read), found, { revision, hash, currentRevision, compactRevision });
}

/** One, plus a hash of each version that a read between the two revisions can see. */
function hashOf(model: Model, revision: number, compactRevision: number): number {
  let sum = 1;
  for (const { pair, endRevision } of model.versions(revision)) {
    if (endRevision !== 0 && endRevision <= compactRevision) continue;
    const { key, value, createRevision, modRevision, version, leaseId } = pair;
    const numbers = [createRevision, modRevision, version, leaseId, endRevision].join(' ');
    const lanes = emptyHash128();
    for (const text of [key, value, numbers]) hash128(Buffer.from(text, 'latin1'), lanes);
    sum = (sum + (lanes[0] as number)) >>> 0;
  }
  return sum;
}

/** Each page has its own view, so each is compared with the model of its own moment. */
async function checkSizes(member: Member, { range, isHistory }: Of<'sizes'>): Promise<void> {
  type Place = { readonly start: string; readonly startRevision: number };
  const isFrom = ({ key, modRevision }: Pair, { start, startRevision }: Place): boolean =>
    key > start || (key === start && (startRevision === 0 || modRevision <= startRevision));
  let place: Place | undefined = { start: range.start, startRevision: 0 };
  while (place !== undefined) {
    const from: Place = isHistory ? place : { ...place, startRevision: 0 };
    const { revision, compactRevision } = member.position;
    const rest = toBytes<KeyRange>({ ...range, start: from.start });
    const page: SizesPage = await member.store.sizes({ ...from, range: rest, isHistory });
    const next = toPlain(page.next);
    const versions = member.log.model
      .versions(revision)
      .filter(({ endRevision: end }) => (isHistory ? end > 0 && end >= compactRevision : end === 0))
      .filter(({ pair }) => contains(range, pair.key) && isFrom(pair, from))
      .filter(({ pair }) => next === undefined || !isFrom(pair, next))
      .map(({ pair: { key, value, version }, endRevision }) => {
        return { key, valueBytes: value.length, version, endRevision };
      });
    expectSame(`The sizes of ${show(range)}`, page, { compactRevision, versions, next });
    place = next;
  }
}
