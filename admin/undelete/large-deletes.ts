/** Uses the members' lists of large deletes, which name the sender and outlast a compaction. */
import { keyAfter, prefixRangeEnd } from '../../base/encoding/bytes';
import { parseBytes } from '../../base/encoding/key-text';
import type { KeyRange } from '../../store';
import { overlapping } from '../../store/key-range';
import type { ClusterLoad } from '../../store/load/cluster-load';
import { objectsRange, type Scope } from './kubernetes';
import type { Span } from './past';

/** A row of `keelson top`. */
export type KnownDelete = ClusterLoad['deletes'][number];

/** The deletes before the oldest revision that may have touched the scope, the largest first. */
export function compactedDeletes(
  known: readonly KnownDelete[],
  scope: Scope,
  oldestRevision: number,
): KnownDelete[] {
  return known
    .filter(({ revision, range }) => revision < oldestRevision && mayTouch(range, scope))
    .sort((a, b) => b.keys - a.keys);
}

/** Who sent a deletion and when, if a member knows. */
export function senderOf(
  known: readonly KnownDelete[],
  scope: Scope,
  { from, to }: Span,
): { readonly sender: string; readonly time: string } | undefined {
  const sent = known.find(
    ({ revision, range }) =>
      revision === to || (from <= revision && revision < to && mayTouch(range, scope)),
  );
  return sent && { sender: nameOf(sent), time: sent.time };
}

export function describeDelete(known: KnownDelete): string {
  const { keys, range, revision, time } = known;
  return `${keys} keys of ${range} at revision ${revision}, ${time}, by ${nameOf(known)}`;
}

function nameOf({ client, user }: KnownDelete): string {
  return user === '' ? client : `${user} at ${client}`;
}

function mayTouch(text: string, scope: Scope): boolean {
  // The keys of a lease go by themselves, and their names are not listed.
  if (/^lease [\da-f]+$/.test(text)) return false;
  const namespace = /^namespace (\S+)$/.exec(text)?.[1];
  if (namespace !== undefined) return scope.crd === undefined && mayHoldNamespace(scope, namespace);
  const range = rangeOf(text);
  if (overlapping([range], objectsRange(scope)).length === 0) return false;
  if (scope.namespace === undefined) return true;
  const start = Buffer.from(range.start).toString().slice(scope.registry.length);
  return mayHold(start, scope.namespace);
}

/** Reads `key`, `prefix*` or `start..end`. For a transaction, the keys' parent stands for all. */
function rangeOf(text: string): KeyRange {
  const [, first = '', more] = /^(.*?)( and \d+ more)?$/s.exec(text) ?? [];
  const prefix = (start: string): KeyRange => ({
    start: parseBytes(start),
    end: prefixRangeEnd(parseBytes(start)),
  });
  if (first === '(all keys)') return prefix('');
  if (more !== undefined) return prefix(first.replace(/[^/]*\/?\*?$/, ''));
  const cut = first.indexOf('...');
  if (cut >= 0 || first.endsWith('*')) return prefix(first.slice(0, cut >= 0 ? cut : -1));
  const [start = '', end] = first.split('..');
  if (end === undefined) return { start: parseBytes(start), end: keyAfter(parseBytes(start)) };
  return { start: parseBytes(start), end: end === '' ? undefined : parseBytes(end) };
}

function mayHoldNamespace({ range, registry, namespace }: Scope, name: string): boolean {
  if (namespace !== undefined) return namespace === name;
  const start = Buffer.from(range.start).toString();
  return (
    registry.startsWith(start) ||
    (start.startsWith(registry) && mayHold(start.slice(registry.length), name))
  );
}

/** Whether the keys that begin with a path below the registry may include a namespace's. */
function mayHold(path: string, namespace: string): boolean {
  const [first = '', ...rest] = path.split('/');
  const [name = '', ...below] = first.includes('.') || first === 'services' ? rest.slice(1) : rest;
  return below.length > 0 ? name === namespace : namespace.startsWith(name);
}
