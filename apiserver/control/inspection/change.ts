/** Turns stored values into what the routes show. Every object in a response comes from here. */
import type { KeyValue } from '../../../store/index';
import { numberAt, textAt } from '../../machinery/fields';
import { groupResourceName, type JsonObject, type KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { parseTime } from '../../machinery/time';
import { decodePair, type KvResource } from '../../storage';
import { refOf, type Location } from './catalog';
import type { Change, ObjectPair } from './contract';
import { writerEntry } from './field-manager';
import { maskSecrets } from './mask';
import type { WriteAuthors } from './write-authors';

/** Timestamps have whole seconds, and are set before the write. */
const TIMESTAMP_SLACK_MS = 2_000;

/** Two stored states of a key, each undefined if the key did not exist. */
export interface StoredPair {
  readonly previous?: KeyValue | undefined;
  readonly current?: KeyValue | undefined;
}

/** A write, not yet decoded. */
export interface StoredChange extends Location, StoredPair {
  readonly type: Change['type'];
  readonly revision: number;
}

/** Two decoded states, not yet masked. */
export interface States {
  readonly previous?: KubernetesObject | undefined;
  readonly object?: KubernetesObject | undefined;
  readonly problem?: string;
}

/** The stored size of both states. */
export function sizeOf({ previous, current }: StoredPair): number {
  return (previous?.value.length ?? 0) + (current?.value.length ?? 0);
}

/** Decrypts and parses. A value may be undecodable, for example after its key was rotated out. */
export function decodeStates(resource: KvResource, { previous, current }: StoredPair): States {
  try {
    return {
      previous: previous && decodePair(resource, previous).parsed,
      object: current && decodePair(resource, current).parsed,
    };
  } catch (error) {
    if (!isApiError(error)) throw error;
    return { problem: error.message };
  }
}

/** Masks a Secret unless `reveal` is set. */
export function presentPair({ resource }: KvResource, states: States, reveal: boolean): ObjectPair {
  if (reveal || groupResourceName(resource) !== 'secrets') return { ...states, masked: false };
  return { ...states, ...maskSecrets(states.previous, states.object), masked: true };
}

/** Decodes, attributes and masks a write. */
export function presentChange(
  change: StoredChange,
  authors: WriteAuthors,
  reveal: boolean,
): Change {
  const { type, revision, resource } = change;
  const states = decodeStates(resource, change);
  const writer = type === 'BASELINE' ? undefined : writerEntry(states.previous, states.object);
  const written = authors.of(revision);
  const markedMs = type === 'MODIFIED' ? markedAt(states) : undefined;
  const statedMs = markedMs ?? timeOf(type === 'ADDED' ? states.object : undefined, writer);
  return {
    type,
    revision,
    ...refOf(change),
    kind: resource.kind || textAt(states.object ?? states.previous, 'kind'),
    manager: writer && {
      name: textAt(writer, 'manager'),
      operation: textAt(writer, 'operation'),
      subresource: textAt(writer, 'subresource'),
    },
    author: written?.author,
    terminating: markedMs === undefined ? undefined : true,
    timeMs: written?.timeMs ?? unlessEarlier(statedMs, authors.timeBefore(revision)),
    ...presentPair(resource, states, reveal),
  };
}

/** A restored object keeps its old timestamps, which would date the write before earlier ones. */
function unlessEarlier(statedMs?: number, earlierWriteMs = -Infinity): number | undefined {
  return statedMs !== undefined && statedMs + TIMESTAMP_SLACK_MS >= earlierWriteMs
    ? statedMs
    : undefined;
}

/** When the deletion was requested, if this change set `deletionTimestamp`. */
function markedAt({ previous, object }: States): number | undefined {
  if (textAt(previous, 'metadata', 'deletionTimestamp') !== '') return undefined;
  const dueMs = parseTime(textAt(object, 'metadata', 'deletionTimestamp'));
  const graceSeconds = numberAt(object, 'metadata', 'deletionGracePeriodSeconds') ?? 0;
  return dueMs === undefined ? undefined : dueMs - 1000 * graceSeconds;
}

function timeOf(created?: JsonObject, writer?: JsonObject): number | undefined {
  return parseTime(textAt(created, 'metadata', 'creationTimestamp') || textAt(writer, 'time'));
}
