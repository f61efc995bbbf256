/**
 * Where keelson and etcd respond differently, on purpose or because of an etcd bug. Each entry has
 * its reason and the etcd versions that show it. A long enough run fails if one no longer occurs.
 */
import type { Step } from './step';

/** Two different responses to one step; for a watch, the events of one revision. */
export interface Difference {
  readonly step: Step;
  readonly keelson: string;
  readonly etcd: string;
  /** For a watch: whether that revision was the compact revision when the watch started. */
  readonly isAtCompactRevision?: boolean;
}

/** An expected difference. */
export interface KnownDifference {
  readonly name: string;
  readonly reason: string;
  /** The etcd versions that show it. */
  readonly versions: RegExp;
  readonly explains: (difference: Difference) => boolean;
  /** A long run need not encounter it. */
  readonly isRare?: boolean;
  /** Over the etcd API this difference is a failure. */
  readonly isNativeOnly?: boolean;
}

/** For a request with two errors: the one that keelson reports, and the one that etcd does. */
const FAULTS_SEEN_FIRST: readonly (readonly [keelson: string, etcd: RegExp])[] = [
  ['duplicate key', /(key is not|value is|lease is) provided/],
  ['mvcc: required revision', /(lease|key) not found/],
  ['key not found', /lease not found/],
];

/** The differences that do not fail a run. */
export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    name: 'double changes that etcd overlooks',
    reason:
      'A key changes once per transaction (S21). etcd looks for double changes too, but takes a ' +
      'delete up to the end of all keys for an empty one, and does not hold the puts of a nested ' +
      'transaction against the deletes of the next one.',
    versions: /^3\./,
    explains: ({ keelson, etcd }) =>
      keelson.includes('duplicate key') && /^at |permission denied$/.test(etcd),
  },
  {
    name: 'which of two faults is named',
    reason: 'A request that is wrong in two ways is refused for the first that is seen.',
    versions: /^3\./,
    explains: ({ keelson, etcd }) =>
      FAULTS_SEEN_FIRST.some(([ours, theirs]) => keelson.includes(ours) && theirs.test(etcd)),
  },
  {
    name: 'rights that etcd 3.4 overlooks',
    reason:
      'All ranges count that a transaction really uses (S51). etcd 3.4 does not look into nested ' +
      'ones, nor at what a put in a transaction needs for a lease or for the value before.',
    versions: /^3\.4\./,
    explains: ({ step, keelson, etcd }) =>
      step.do === 'txn' && keelson.includes('permission denied') && etcd.startsWith('at '),
    isRare: true,
  },
  {
    name: 'deletions at the compact revision',
    reason:
      'A watch may begin at the compact revision and gets all of it (S30). etcd dropped the ' +
      'deletions there until 3.5.16, and in 3.4 until it took that over (pull request 18475).',
    versions: /^3\.(4\.(\d|[12]\d|3[0-3])|5\.(\d|1[0-5]))$/,
    explains: (found) =>
      found.keelson.includes('delete ') &&
      isLeftAtCompaction(found, (event) => event.startsWith('put ')),
  },
  {
    name: 'previous values at the compact revision',
    reason:
      'Each event but a creation has the state before it (S31). etcd has no state below the ' +
      'compact revision, so none before an event at it.',
    versions: /^3\./,
    explains: (found) => isLeftAtCompaction(found, () => true),
    isNativeOnly: true,
  },
];

/** Whether etcd delivered only these events of the compact revision, without previous values. */
function isLeftAtCompaction(
  { keelson, etcd, isAtCompactRevision }: Difference,
  isThere: (event: string) => boolean,
): boolean {
  if (isAtCompactRevision !== true) return false;
  const left = keelson.split('; ').filter(isThere);
  const withoutPast = left.map((event) => event.replace(/ was .*/, ' was nothing'));
  return etcd === (left.length === 0 ? 'nothing' : withoutPast.join('; '));
}
