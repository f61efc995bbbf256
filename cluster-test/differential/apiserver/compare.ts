/** Finds the differences between keelson's outcome of a step and the real server's. */
import { objectAt, objectsAt, textAt, withoutFields } from '../../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import type { Json } from '../../../apiserver/machinery/object';
import type { NormalResponse } from './normalise';
import { SETUP_FAILED } from './play';

/**
 * What differs. `wording`, the text of an error or a column's description, never fails a run.
 * `message` is that text where it must be equal.
 */
export type Aspect =
  | 'code'
  | 'body'
  | 'warnings'
  | 'causes'
  | 'calls'
  | 'encoding'
  | 'wording'
  | 'message'
  | 'events'
  | 'audit';

/** One difference. */
export interface Difference {
  readonly aspect: Aspect;
  /** A path in the body, a cause's field and reason, or the two codes. Reports group by it. */
  readonly at: string;
  readonly keelson: string;
  readonly reference: string;
}

/** A difference is allowed if it matches every pattern that an entry has. */
export interface AllowedDifference {
  readonly reason: string;
  readonly caseName: RegExp;
  readonly aspects: readonly Aspect[];
  readonly at?: RegExp;
  readonly keelson?: RegExp;
  readonly reference?: RegExp;
}

/** Whether an entry allows a difference in a case of this name. */
export function matchesAllowance(
  entry: AllowedDifference,
  caseName: string,
  difference: Difference,
): boolean {
  return (
    entry.caseName.test(caseName) &&
    entry.aspects.includes(difference.aspect) &&
    (['at', 'keelson', 'reference'] as const).every(
      (part) => entry[part]?.test(difference[part]) ?? true,
    )
  );
}

/** Shown for the side that lacks a field, warning or cause. */
export const ABSENT = '(absent)';

/** All differences; of unequal status codes, only that one. */
export function compare(keelson: NormalResponse, reference: NormalResponse): readonly Difference[] {
  if (keelson.code !== reference.code || reference.code === SETUP_FAILED) {
    const [cause = ''] = [...causesOf(reference).keys(), ...causesOf(keelson).keys()];
    const at = `${keelson.code} for ${reference.code} ${cause}`.trim();
    return [{ aspect: 'code', at, keelson: summary(keelson), reference: summary(reference) }];
  }
  const failure = textAt(reference.body, 'object', 'message');
  if (textAt(reference.body, 'type') === 'ERROR' && textAt(keelson.body, 'type') !== 'ERROR') {
    return [{ aspect: 'body', at: 'a failed watch', keelson: 'events', reference: failure }];
  }
  const warnings = compareMaps('warnings', warningsOf(keelson), warningsOf(reference));
  if (reference.code < 400) return [...warnings, ...compareJson(keelson.body, reference.body, '')];
  return [
    ...warnings,
    ...compareJson(statusFacts(keelson), statusFacts(reference), ''),
    ...compareMaps('causes', causesOf(keelson), causesOf(reference)),
  ];
}

/** The differences in what webhooks received. */
export function compareCalls(
  keelson: NormalResponse,
  reference: NormalResponse,
  normalise = (calls: Json): Json => calls,
): readonly Difference[] {
  const differences = compareJson(normalise(keelson.calls), normalise(reference.calls), '');
  return differences.map((difference) => ({ ...difference, aspect: 'calls' }));
}

/** The difference in how two responses with the same code are encoded. */
export function compareEncodings(
  ours: NormalResponse,
  theirs: NormalResponse,
): readonly Difference[] {
  const keelson = ours.encoding;
  const reference = theirs.encoding;
  if (ours.code !== theirs.code || keelson === reference) return [];
  return [
    { aspect: 'encoding', at: `${ours.code} ${keelson} for ${reference}`, keelson, reference },
  ];
}

function summary({ code, body }: NormalResponse): string {
  return code < 400 ? 'accepted' : textAt(body, 'message') || JSON.stringify(body);
}

function statusFacts(outcome: NormalResponse): Json {
  return {
    reason: textAt(outcome.body, 'reason'),
    details: withoutFields(objectAt(outcome.body, 'details'), 'causes'),
    errorMessage: causesOf(outcome).size === 0 ? summary(outcome) : '',
  };
}

function warningsOf({ warnings }: NormalResponse): ReadonlyMap<string, string> {
  return new Map(warnings.map((warning) => [warning.replace(/^299 - /, ''), 'sent']));
}

/** The messages by `field reason`. */
export function causesOf({ body }: Pick<NormalResponse, 'body'>): ReadonlyMap<string, string> {
  const causes = new Map<string, Set<string>>();
  for (const cause of objectsAt(body, 'details', 'causes')) {
    const key = `${textAt(cause, 'field')} ${textAt(cause, 'reason').replace('FieldValue', '')}`;
    causes.getOrInsertComputed(key, () => new Set()).add(textAt(cause, 'message'));
  }
  return new Map([...causes].map(([key, messages]) => [key, [...messages].sort().join(' | ')]));
}

function compareMaps(
  aspect: Aspect,
  keelson: ReadonlyMap<string, string>,
  reference: ReadonlyMap<string, string>,
): readonly Difference[] {
  return [...new Set([...keelson.keys(), ...reference.keys()])]
    .filter((at) => keelson.get(at) !== reference.get(at))
    .map((at) => ({
      aspect: keelson.has(at) && reference.has(at) ? 'wording' : aspect,
      at,
      keelson: keelson.get(at) ?? ABSENT,
      reference: reference.get(at) ?? ABSENT,
    }));
}

/** The differences of two values, with their paths below `at`. */
export function compareJson(
  keelson: Json | undefined,
  reference: Json | undefined,
  at: string,
): readonly Difference[] {
  if (keelson === reference) return [];
  if (isJsonArray(keelson) && isJsonArray(reference)) {
    const longer = keelson.length > reference.length ? keelson : reference;
    return longer.flatMap((_, i) => compareJson(keelson[i], reference[i], `${at}[${i}]`));
  }
  if (isJsonObject(keelson) && isJsonObject(reference)) {
    return Object.keys({ ...keelson, ...reference }).flatMap((key) =>
      compareJson(keelson[key], reference[key], `${at}.${key}`),
    );
  }
  const isWording = /^\.errorMessage$|\.columnDefinitions\[\d+\]\.description$/.test(at);
  const aspect = isWording ? 'wording' : 'body';
  return [{ aspect, at, keelson: show(keelson), reference: show(reference) }];
}

function show(value: Json | undefined): string {
  return value === undefined ? ABSENT : JSON.stringify(value);
}
