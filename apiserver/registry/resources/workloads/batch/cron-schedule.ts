/**
 * The syntax of a CronJob's schedule, with the messages of the cron package that Kubernetes uses
 * (robfig/cron, ParseStandard): five fields, or a descriptor such as `@hourly`.
 */

interface Field {
  readonly least: number;
  readonly most: number;
  /** Names for numbers, from `least` on. */
  readonly names: readonly string[];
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

const descriptors = [
  '@yearly',
  '@annually',
  '@monthly',
  '@weekly',
  '@daily',
  '@midnight',
  '@hourly',
];

/** The error message for a schedule; undefined if it is valid. */
export function scheduleProblem(schedule: string): string | undefined {
  if (schedule.startsWith('@')) {
    if (descriptors.includes(schedule)) return undefined;
    if (schedule.startsWith('@every ')) return durationProblem(schedule);
    return `unrecognized descriptor: ${schedule}`;
  }
  const parts = schedule.split(/\s+/).filter((part) => part !== '');
  if (parts.length !== fields.length) {
    return `expected exactly 5 fields, found ${String(parts.length)}: [${parts.join(' ')}]`;
  }
  for (const [i, field] of fields.entries()) {
    for (const range of (parts[i] ?? '').split(',')) {
      const problem = range === '' ? undefined : rangeProblem(range, field);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function durationProblem(schedule: string): string | undefined {
  const duration = schedule.slice('@every '.length);
  if (/^[+-]?(0|((\d+(\.\d*)?|\.\d+)(ns|[uµμ]s|ms|s|m|h))+)$/.test(duration)) return undefined;
  const why = `time: invalid duration ${JSON.stringify(duration)}`;
  return `failed to parse duration ${schedule}: ${why}`;
}

/** `*`, `5`, `1-5`, each with `/step`. */
function rangeProblem(range: string, field: Field): string | undefined {
  const [bounds = '', step, ...moreSteps] = range.split('/');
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
  if (step !== undefined) {
    const found = numberIn(step, { ...field, names: [] });
    if (typeof found === 'string') return found;
    if (high === undefined) end = field.most;
    if (found === 0) return `step of range should be a positive number: ${range}`;
  }
  return boundsProblem({ start, end, range }, field);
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
