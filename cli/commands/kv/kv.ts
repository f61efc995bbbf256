/**
 * `keelson kv`: the store itself, below Kubernetes. Speaks to the replicas over their wire like an
 * API server does. Text output is for people and `grep`; `-o json` says everything.
 */
import { concatBytes, keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { CommandError } from '../../../base/failure';
import type { StoreOptions } from '../../../setup/settings/options';
import type { KeyRange, Revision, WatchEvent, WatchOptions } from '../../../store';
import { keyText, print, printValue } from '../../output/print';
import { stopSignal, withUsersClient } from '../store-client';
import { jsonOf, printList, readOptions, type ListFlags } from './kv-list';

/** Flags of every `keelson kv` command; each uses those that mean something to it. */
export interface KvFlags extends StoreOptions, ListFlags {
  /** True makes the key argument a prefix. A string is the prefix itself. */
  readonly prefix?: string | boolean;
  /** The id of a lease. */
  readonly lease?: string;
  readonly previous?: boolean;
  /** False leaves puts out of a watch. `delete` does the same for deletions. */
  readonly put?: boolean;
  readonly delete?: boolean;
}

/** What a command is about: one key, or all keys that begin with something. */
type Target =
  | { readonly kind: 'key'; readonly key: Uint8Array; readonly text: string }
  | { readonly kind: 'range'; readonly range: KeyRange };

/** Prints the value of a key, or with `--prefix` all keys and values. */
export async function runKvGet(key: string | undefined, flags: KvFlags): Promise<void> {
  const target = targetOf(key, flags);
  if (target.kind === 'range') return runKvList(key, flags);
  await withUsersClient(flags, 'read', async (client) => {
    const { revision, keyValue } = await client.get(target.key, readOptions(flags));
    if (flags.output === 'json') {
      const shown = keyValue === undefined ? null : jsonOf(keyValue, flags.keysOnly === true);
      print(JSON.stringify({ revision, keyValue: shown }));
    } else if (keyValue !== undefined) {
      printValue(flags.keysOnly === true ? keyText(keyValue.key) : keyValue.value);
    }
    if (keyValue === undefined) {
      throw new CommandError(
        `Key ${target.text} not found at revision ${flags.revision ?? revision}.`,
      );
    }
  });
}

/** Writes a value, whatever was there. */
export async function runKvPut(key: string, value: string, flags: KvFlags): Promise<void> {
  const { lease: leaseId = NO_ID } = flags;
  await withUsersClient(flags, 'live', async (client) => {
    const { revision, results } = await client.txn({
      compare: [],
      success: [{ kind: 'put', key: utf8(key), value: utf8(value), leaseId, withPrevious: true }],
      failure: [],
    });
    const [result] = results;
    const previous = result?.kind === 'put' ? result.previous : undefined;
    if (flags.output === 'json') {
      print(JSON.stringify({ revision, previous: previous ? jsonOf(previous, false) : null }));
    } else {
      print(`revision ${revision}`);
    }
  });
}

/** Deletes a key, or with `--prefix` all keys that begin with it. */
export async function runKvDelete(key: string | undefined, flags: KvFlags): Promise<void> {
  const target = targetOf(key, flags);
  const range = target.kind === 'key' ? { key: target.key } : target.range;
  await withUsersClient(flags, 'live', async (client) => {
    const { revision, results } = await client.txn({
      compare: [],
      success: [{ kind: 'deleteRange', range, withPrevious: false }],
      failure: [],
    });
    const [result] = results;
    const deleted = result?.kind === 'deleteRange' ? result.deleted : 0;
    print(flags.output === 'json' ? JSON.stringify({ revision, deleted }) : `deleted ${deleted}`);
  });
}

/** Prints keys and values, all of one revision, or how many there are. */
export async function runKvList(key: string | undefined, flags: KvFlags): Promise<void> {
  const { range } = rangeOf(key, flags);
  await withUsersClient(flags, 'read', (client) =>
    printList(client, range, flags, { print, printValue }),
  );
}

/** Prints each change from `--revision` on, that revision included, until it is stopped. */
export async function runKvWatch(key: string | undefined, flags: KvFlags): Promise<void> {
  const target = targetOf(key, flags);
  const range =
    target.kind === 'range' ? target.range : { start: target.key, end: keyAfter(target.key) };
  const signal = stopSignal();
  const isBare = flags.output === 'text' && flags.previous !== true;
  await withUsersClient(flags, 'live', async (client) => {
    const options: WatchOptions = {
      startRevision: (flags.revision ?? 0) as Revision,
      noPuts: flags.put === false,
      noDeletes: flags.delete === false,
      noPrevious: isBare,
      fragments: true,
      signal,
    };
    let left = flags.limit ?? Infinity;
    for await (const batch of client.watch(range, options)) {
      if (batch.kind === 'progress') continue;
      for (const event of batch.events) {
        if (flags.output === 'json') print(eventJson(event, flags));
        else printEvent(event, flags);
        left -= 1;
        if (left === 0) return;
      }
    }
  });
}

/** Forgets the history before a revision; reads and watches from it on stay possible. */
export async function runKvCompact(revision: number | undefined, flags: KvFlags): Promise<void> {
  await withUsersClient(flags, 'live', async (client) => {
    const target = (revision ?? (await client.currentRevision())) as Revision;
    await client.compact(target);
    const said = { compactRevision: target };
    print(flags.output === 'json' ? JSON.stringify(said) : `compacted ${target}`);
  });
}

function targetOf(key: string | undefined, flags: KvFlags): Target {
  if (flags.prefix !== undefined && flags.prefix !== false) return rangeOf(key, flags);
  if (key === undefined) throw new CommandError('Specify a key or --prefix.');
  return { kind: 'key', key: utf8(key), text: key };
}

function rangeOf(
  key: string | undefined,
  flags: KvFlags,
): { readonly kind: 'range'; readonly range: KeyRange } {
  if (typeof flags.prefix === 'string' && key !== undefined) {
    throw new CommandError('Specify the prefix either as an argument or after --prefix, not both.');
  }
  const start = utf8(typeof flags.prefix === 'string' ? flags.prefix : (key ?? ''));
  return { kind: 'range', range: { start, end: prefixRangeEnd(start) } };
}

function printEvent({ kind, keyValue, previous }: WatchEvent, flags: KvFlags): void {
  printValue(`${kind} ${keyText(keyValue.key)}`);
  if (flags.keysOnly === true) return;
  if (kind !== 'delete') printValue(keyValue.value);
  if (previous !== undefined) printValue(concatBytes(utf8('was '), previous.value));
}

function eventJson({ kind, keyValue, previous }: WatchEvent, flags: KvFlags): string {
  const keysOnly = flags.keysOnly === true || kind === 'delete';
  const before = previous === undefined ? null : jsonOf(previous, flags.keysOnly === true);
  const revision = keyValue.modRevision;
  return JSON.stringify({ kind, revision, keyValue: jsonOf(keyValue, keysOnly), previous: before });
}
