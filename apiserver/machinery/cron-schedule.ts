/**
 * The syntax of a CronJob's schedule, with the messages of the cron package that Kubernetes uses
 * (robfig/cron, ParseStandard): five fields, or a descriptor such as `@hourly`.
 */
import { parseDurationNanos } from '../../base/encoding/go-duration';

interface Field {
  readonly least: number;
  readonly most: number;
  /** Names for numbers, from `least` on. */
  readonly names: readonly string[];
}

interface Range {
  readonly start: number;
  readonly end: number;
  readonly step: number;
  readonly isStar: boolean;
}

const monthNames = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const dayNames = 'sun mon tue wed thu fri sat'.split(' ');

const fields: readonly Field[] = [
  { least: 0, most: 59, names: [] },
  { least: 0, most: 23, names: [] },
  { least: 1, most: 31, names: [] },
  { least: 1, most: 12, names: monthNames },
  { least: 0, most: 6, names: dayNames },
];

const descriptors: ReadonlyMap<string, string> = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
]);

/** The numbers that one field allows. */
export interface CronField {
  readonly values: readonly number[];
  /** Whether it has a plain `*` or `?`, which decides how the two day fields combine. */
  readonly isStar: boolean;
}

/** A Go duration, or the fields from the minute to the day of the week. */
export type CronSchedule =
  | { readonly kind: 'every'; readonly duration: string }
  | { readonly kind: 'calendar'; readonly fields: readonly CronField[] };

/** Returns the schedule, or an error message. */
export function parseSchedule(schedule: string): CronSchedule | string {
  if (schedule.startsWith('@every ')) {
    return (
      durationProblem(schedule) ?? { kind: 'every', duration: schedule.slice('@every '.length) }
    );
  }
  const text = schedule.startsWith('@') ? descriptors.get(schedule) : schedule;
  if (text === undefined) return `unrecognized descriptor: ${schedule}`;
  const parts = text.split(/\s+/).filter((part) => part !== '');
  if (parts.length !== fields.length) {
    return `expected exactly 5 fields, found ${String(parts.length)}: [${parts.join(' ')}]`;
  }
  const parsed = fields.map((field, i) => parseField(parts[i] ?? '', field));
  const problem = parsed.find((each) => typeof each === 'string');
  return problem ?? { kind: 'calendar', fields: parsed.filter((each) => typeof each !== 'string') };
}

function parseField(list: string, field: Field): CronField | string {
  const values = new Set<number>();
  let isStar = false;
  for (const text of list.split(',').filter((each) => each !== '')) {
    const range = parseRange(text, field);
    if (typeof range === 'string') return range;
    for (let value = range.start; value <= range.end; value += range.step) values.add(value);
    isStar ||= range.isStar;
  }
  return { values: [...values], isStar };
}

function durationProblem(schedule: string): string | undefined {
  const duration = schedule.slice('@every '.length);
  if (parseDurationNanos(duration) !== undefined) return undefined;
  const why = `time: invalid duration ${JSON.stringify(duration)}`;
  return `failed to parse duration ${schedule}: ${why}`;
}

/** `*`, `5`, `1-5`, each with `/step`. */
function parseRange(range: string, field: Field): Range | string {
  const [bounds = '', stepText, ...moreSteps] = range.split('/');
  const [low = '', high, ...moreBounds] = bounds.split('-');
  const isAny = low === '*' || low === '?';
  if (moreBounds.length > 0 && !isAny) return `too many hyphens: ${range}`;
  const start = isAny ? field.least : numberIn(low, field);
  if (typeof start === 'string') return start;
  let end = isAny ? field.most : start;
  if (high !== undefined && !isAny) {
    const found = numberIn(high, field);
    if (typeof found === 'string') return found;
    end = found;
  }
  if (moreSteps.length > 0) return `too many slashes: ${range}`;
  const step = stepText === undefined ? 1 : numberIn(stepText, { ...field, names: [] });
  if (typeof step === 'string') return step;
  if (stepText !== undefined && high === undefined) end = field.most;
  if (step === 0) return `step of range should be a positive number: ${range}`;
  const isStar = isAny && step === 1;
  return boundsProblem({ start, end, range }, field) ?? { start, end, step, isStar };
}

function boundsProblem(
  { start, end, range }: { readonly start: number; readonly end: number; readonly range: string },
  { least, most }: Field,
): string | undefined {
  if (start < least) {
    return `beginning of range (${String(start)}) below minimum (${String(least)}): ${range}`;
  }
  if (end > most) return `end of range (${String(end)}) above maximum (${String(most)}): ${range}`;
  if (start > end) {
    return `beginning of range (${String(start)}) beyond end of range (${String(end)}): ${range}`;
  }
  return undefined;
}

/** Returns the number, or an error message. */
function numberIn(text: string, { least, names }: Field): number | string {
  const index = names.indexOf(text.toLowerCase());
  if (index !== -1) return index + least;
  if (/^\+?\d+$/.test(text)) return Number(text);
  if (/^-\d+$/.test(text)) return `negative number (${text}) not allowed: ${text}`;
  const why = `strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`;
  return `failed to parse int from ${text}: ${why}`;
}
