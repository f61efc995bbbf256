/** Numbers, times and names for display. */
import type {
  Change,
  FieldManager,
  InspectedObject,
} from '../../apiserver/control/inspection/contract';

const COUNT = new Intl.NumberFormat('en');
const MEASURE = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const TIME = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });
const DATE = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });

/** `100,000`. */
export function formatCount(count: number): string {
  return COUNT.format(count);
}

/** `1 change`, `2 changes`. */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** `1.25 ms`, `3 s`. */
export function formatLatency(ms: number): string {
  return ms >= 1000 ? `${MEASURE.format(ms / 1000)} s` : `${MEASURE.format(ms)} ms`;
}

/** The local time of day; empty if unknown. */
export function formatTime(timeMs: number | undefined): string {
  return timeMs === undefined ? '' : TIME.format(timeMs);
}

/** `Mar 3 14:05:09`; empty if unknown. */
export function formatDateTime(timeMs: number | undefined): string {
  return timeMs === undefined ? '' : `${DATE.format(timeMs)} ${TIME.format(timeMs)}`;
}

/** `namespace/name`, or the name for cluster scope. */
export function qualifiedName({ namespace, name }: { namespace: string; name: string }): string {
  return namespace === '' ? name : `${namespace}/${name}`;
}

/** `operator (apply, status)`. A plain update is only the name. */
export function formatManager(manager: FieldManager | undefined): string {
  if (manager === undefined) return '';
  const notes = [manager.operation === 'Apply' && 'apply', manager.subresource].filter(Boolean);
  return notes.length === 0 ? manager.name : `${manager.name} (${notes.join(', ')})`;
}

/** `operator (apply) as alice`. Without a field manager, it names the request's program. */
export function formatWriter({ manager, author }: Pick<Change, 'manager' | 'author'>): string {
  const program = formatManager(manager) || (author?.userAgent.split('/')[0] ?? '');
  return [program, author?.user].filter(Boolean).join(' as ');
}

/** Each segment becomes an element, and a key may have a million separators. */
const SEGMENTS_MAX = 50;

/** Splits a key or an address after its first separators. */
export function segmentsOf(text: string): string[] {
  const first = text.split(/(?<=.[/:])/, SEGMENTS_MAX);
  const rest = text.slice(first.join('').length);
  return rest === '' ? first : [...first, rest];
}

interface EventSummary {
  readonly reason: string;
  readonly message: string;
  readonly isWarning: boolean;
}

/** What a changed Event says; undefined for other resources. */
export function eventSummary(
  change: Pick<Change, 'resource' | 'object' | 'previous'>,
): EventSummary | undefined {
  const event = change.object ?? change.previous;
  return change.resource === 'events' && event !== undefined ? describeEvent(event) : undefined;
}

/** Both Event APIs store the core form. */
export function describeEvent(event: InspectedObject): EventSummary {
  const text = (value: unknown): string => (typeof value === 'string' ? value : '');
  const count = Number((event['series'] as typeof event | undefined)?.['count'] ?? event['count']);
  return {
    reason: text(event['reason']),
    message: text(event['message']) + (count > 1 ? ` (${plural(count, 'time')})` : ''),
    isWarning: event['type'] === 'Warning',
  };
}

/** Escapes bidirectional controls, which are invisible and would reorder the text around them. */
export function escapeBidiControls(text: string): string {
  return text.replace(
    /\p{Bidi_Control}/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
