/**
 * The order and the bounds of a range read as protobuf (`store.proto`); used by transactions in the
 * log and by the wire. What this version does not know is refused in both: without it the answer
 * would be another one.
 */
import type { ProtoWriter } from '../../base/encoding/proto-writer';
import type { ProtoReader } from '../../base/encoding/protobuf';
import type { Revision, Selection } from '../kv';

const TARGETS = [
  undefined,
  'key',
  'version',
  'createRevision',
  'modRevision',
  'value',
] as const satisfies readonly Selection['sortBy'][];
const ORDERS = [
  undefined,
  'ascending',
  'descending',
] as const satisfies readonly Selection['order'][];
/** Bounds from field 3 on. */
const BOUNDS = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const satisfies readonly (keyof Selection)[];
const FIRST_BOUND = 3;

/** Writes a nested `Selection`; nothing if there is none. */
export function writeSelection(
  writer: ProtoWriter,
  field: number,
  selection: Selection | undefined,
): void {
  if (selection === undefined) return;
  writer.message(field, (nested) => {
    nested.counter(1, TARGETS.indexOf(selection.sortBy));
    nested.counter(2, ORDERS.indexOf(selection.order));
    BOUNDS.forEach((bound, i) => nested.counter(FIRST_BOUND + i, selection[bound] ?? 0));
  });
}

/** Reads the fields of a `Selection`. */
export function readSelection(reader: ProtoReader): Selection {
  const selection: { -readonly [Name in keyof Selection]: Selection[Name] } = {};
  while (reader.next()) {
    const bound = BOUNDS[reader.field - FIRST_BOUND];
    if (reader.field === 1) selection.sortBy = known(TARGETS[reader.counter()]);
    else if (reader.field === 2) selection.order = known(ORDERS[reader.counter()]);
    else if (bound !== undefined) selection[bound] = reader.counter() as Revision;
    else reader.refuse('a selection');
  }
  return selection;
}

function known<T>(value: T | undefined): T {
  if (value === undefined) throw new RangeError('Cannot decode a selection: unknown sort option');
  return value;
}
