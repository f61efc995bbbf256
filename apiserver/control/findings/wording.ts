/** The phrases that findings share. Each result is a bounded copy: clients choose the input. */
import { formatTime } from '../../machinery/time';
import type { FindingClient, FindingTarget } from '../finding-contract';

const TEXT_LENGTH_MAX = 256;

/** A copy of at most `lengthMax` characters. A substring would keep the whole original alive. */
export function clipped(text: string, lengthMax = TEXT_LENGTH_MAX): string {
  // The cut may split a surrogate pair, which UTF-8 replaces.
  if (text.length > lengthMax) return Buffer.from(`${text.slice(0, lengthMax)}...`).toString();
  // Slicing a concatenation copies it first.
  return ` ${text}`.slice(1);
}

/** `my-operator (user alice)`. */
export function clientName({ user, manager }: FindingClient): string {
  if (user === '') return manager || 'an unknown client';
  return manager === '' ? `user ${user}` : `${manager} (user ${user})`;
}

/** `configmaps default/settings`, `pods in default` or `/metrics`. */
export function targetName({ resource, namespace, name }: FindingTarget): string {
  if (name === '') return namespace === '' ? resource : `${resource} in ${namespace}`;
  return `${resource} ${namespace === '' ? '' : `${namespace}/`}${name}`.trim();
}

/** Starts with the time of day in UTC. */
export function evidenceLine(timeMs: number, text: string): string {
  const milliseconds = String(Math.floor(timeMs) % 1000).padStart(3, '0');
  return clipped(
    `${formatTime(timeMs).slice(11, 19)}.${milliseconds} ${text}`,
    2 * TEXT_LENGTH_MAX,
  );
}

/** `1 time`, `20 times`. */
export function times(count: number): string {
  return `${count} ${count === 1 ? 'time' : 'times'}`;
}

/** `0.4 s`, and never 0. */
export function seconds(ms: number): string {
  return `${Math.max(ms / 1000, 0.1).toFixed(1)} s`;
}
