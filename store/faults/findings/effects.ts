/** What a change has done to a key, in terms that are equal if a write is made twice. */
import { bytesId, equalBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { WatchEvent } from '../../kv';
import { digest, familyOf, keyId } from './keys';

/** Larger values are not searched for insertions. */
const SEARCHED_BYTES_MAX = 64 * 1024;
const WORD = /[\w\x80-\xff]+/g;

/** One way to look at a put. */
export interface Effect {
  /** The put has created a key with a value, inserted words into a value, or assigned a value. */
  readonly kind: 'creation' | 'insertion' | 'assignment';
  /** Where a repetition would show: a family of keys, or a key. */
  readonly scope: string;
  readonly content: string;
  /** The length of the content. */
  readonly bytes: number;
  /** The content was still there from an earlier time, as far as this change shows. */
  readonly mayDouble: boolean;
}

/** A key with a lease has none: it is written again under a new lease, and the old one expires. */
export function effectsOf({ kind, keyValue, previous }: WatchEvent): Effect[] {
  const { value, leaseId } = keyValue;
  if (kind === 'delete' || leaseId !== NO_ID) return [];
  const key = keyId(keyValue.key);
  const whole = { content: digest(value), bytes: value.length };
  const isNew = previous === undefined;
  const effects: Effect[] = [
    {
      ...whole,
      kind: 'assignment',
      scope: key,
      mayDouble: isNew || !equalBytes(previous.value, value),
    },
  ];
  if (isNew) effects.push({ ...whole, kind: 'creation', scope: familyOf(key), mayDouble: true });
  const before = previous?.value ?? value.subarray(0, 0);
  if (before.length >= value.length || value.length > SEARCHED_BYTES_MAX) return effects;
  const insertion = insertionOf(bytesId(before), bytesId(value));
  return insertion ? [...effects, { ...insertion, kind: 'insertion', scope: key }] : effects;
}

/** Compares words, since separators differ between the first item of a list and later ones. */
function insertionOf(before: string, after: string): Omit<Effect, 'kind' | 'scope'> | undefined {
  const left = new Map<string, number>();
  for (const word of before.match(WORD) ?? []) left.set(word, (left.get(word) ?? 0) + 1);
  const added: string[] = [];
  for (const word of after.match(WORD) ?? []) {
    const count = left.get(word) ?? 0;
    if (count === 0) added.push(word);
    else left.set(word, count - 1);
  }
  if (added.length === 0 || left.values().some((count) => count > 0)) return undefined;
  const text = added.sort().join(' ');
  return {
    content: digest(text),
    bytes: text.length,
    mayDouble: added.every((it) => left.has(it)),
  };
}
