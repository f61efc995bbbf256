/** Resolves a step to a request, given the current state of the store. */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Compare, KeyRange, KeyValue, Operation, Revision, Selection } from '../../../store';
import type { CompareStep, KeysStep, OperationStep, SelectionStep } from './step';

/** The current state, to which steps are relative. */
export interface Present {
  readonly revision: Revision;
  readonly leases: ReadonlyMap<number, string>;
  readonly read: (key: Uint8Array) => Promise<KeyValue | undefined>;
}

/** Encodes a string with one byte per character. */
export function toBytes(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'latin1'));
}

/** Converts a step's keys to the store's key or range. */
export function toRange({ from, to }: KeysStep): KeyRange | { readonly key: Uint8Array } {
  if (to === undefined) return { key: toBytes(from) };
  return { start: toBytes(from), end: to === '' ? undefined : toBytes(to) };
}

/** The revision that lies `back` before the present one; 0 for the latest. */
export function toRevision({ revision }: Present, back: number | undefined): Revision {
  return (back === undefined ? 0 : Math.max(1, revision - back)) as Revision;
}

/** The id of a numbered lease; an unused id if it was not granted. */
export function toLeaseId({ leases }: Present, lease: number): string {
  return lease === 0 ? NO_ID : (leases.get(lease) ?? `${'0'.repeat(15)}${lease}`);
}

/** Converts a step to the store's `Operation`. */
export async function toOperation(present: Present, step: OperationStep): Promise<Operation> {
  switch (step.do) {
    case 'put': {
      const { do: kind, lease, ...options } = step;
      const key = toBytes(step.key);
      const value = toBytes(step.value);
      return { ...options, kind, key, value, leaseId: toLeaseId(present, lease) };
    }
    case 'deleteRange':
      return { kind: 'deleteRange', range: toRange(step.keys), withPrevious: step.withPrevious };
    case 'range': {
      const { do: kind, keys, back, selection, ...options } = step;
      const asked = { ...options, kind, range: toRange(keys), revision: toRevision(present, back) };
      return selection === undefined
        ? asked
        : { ...asked, selection: toSelection(present, selection) };
    }
    case 'txn': {
      const branch = (steps: readonly OperationStep[]): Promise<Operation[]> =>
        Promise.all(steps.map((each) => toOperation(present, each)));
      const [compare, success, failure] = await Promise.all([
        Promise.all(step.compare.map((each) => toCompare(present, each))),
        branch(step.success),
        branch(step.failure),
      ]);
      return { kind: 'txn', txn: { compare, success, failure } };
    }
  }
}

function toSelection(present: Present, { bounds, ...order }: SelectionStep): Selection {
  const revisions = Object.entries(bounds).map(([name, back]) => [name, toRevision(present, back)]);
  return { ...order, ...Object.fromEntries(revisions) } as Selection;
}

async function toCompare(present: Present, step: CompareStep): Promise<Compare> {
  const common = { range: toRange(step.keys), operator: step.operator };
  switch (step.target) {
    case 'value':
      return { ...common, target: 'value', value: toBytes(step.value) };
    case 'leaseId':
      return { ...common, target: 'leaseId', leaseId: toLeaseId(present, step.lease) };
    default: {
      const found = step.keys.from === '' ? undefined : await present.read(toBytes(step.keys.from));
      const number = Math.max(0, (found?.[step.target] ?? 0) + step.offset);
      return { ...common, target: step.target, number };
    }
  }
}
