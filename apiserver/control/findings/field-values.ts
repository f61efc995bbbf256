/** Compares and shows the values of fields, apart from the timestamps in them. */
import { crc32 } from 'node:zlib';
import { stringifyJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import type { FieldChange } from './changed-fields';

/** RFC 3339, and what Go's `Time.String` and Python's `str(datetime)` print. */
const DATE_TIME = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d{1,9})?| m=\+\d{1,9}\.\d{9}/g;

/** A Unix time in seconds, milliseconds, microseconds or nanoseconds. */
const EPOCH_TIME = /\b(\d{10})(\d{3}){0,3}(\.\d{1,9})?\b/g;

/** A number further from the present is not taken for a time. */
const EPOCH_DISTANCE_SECONDS_MAX = 24 * 3600;

const SHOWN_LENGTH_MAX = 60;

/** A change, with a checksum of each value that ignores its timestamps. */
export interface DigestedChange extends FieldChange {
  readonly beforeDigest: number;
  readonly afterDigest: number;
  readonly hasTimestamp: boolean;
}

/** The two digests are equal if only a timestamp changed. */
export function digested(change: FieldChange, nowMs: number): DigestedChange {
  const after = textOf(change.after);
  const timeless = withoutTimes(after, nowMs);
  return {
    beforeDigest: crc32(withoutTimes(textOf(change.before), nowMs)),
    afterDigest: crc32(timeless),
    hasTimestamp: timeless !== after,
    ...change,
  };
}

/** `spec.replicas: 1 -> 3`, or only the path if the values are secret. */
export function describeChange({ path, before, after }: FieldChange, isSecret: boolean): string {
  return isSecret ? `${path} (values withheld)` : `${path}: ${shown(before)} -> ${shown(after)}`;
}

function textOf(value: Json | undefined): string {
  return value === undefined ? '(absent)' : stringifyJson(value);
}

function shown(value: Json | undefined): string {
  const text = textOf(value);
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}...` : text;
}

function withoutTimes(text: string, nowMs: number): string {
  return text.replace(DATE_TIME, '\0').replace(EPOCH_TIME, (number, seconds: string) => {
    return Math.abs(Number(seconds) - nowMs / 1000) < EPOCH_DISTANCE_SECONDS_MAX ? '\0' : number;
  });
}
