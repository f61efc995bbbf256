/**
 * The ground truth: every change of every key in revision order, as the reference watch delivered
 * it (S1, S31). All other client observations are compared with it. A change takes about 200 bytes,
 * so an hour at 1,000 writes per second needs 0.7 GB.
 */
import { firstWhere } from '../../../base/collections/binary-search';
import { coversKey, type EventRecord, type ReadRecord, type Selection } from '../history/record';

/** A key's state from one revision up to the next. */
export interface Step {
  readonly key: string;
  readonly revision: number;
  /** Empty if the key does not exist. */
  readonly value: string;
  readonly createRevision: number;
  /** Counts writes since creation, from 1; 0 if there is no such key. */
  readonly version: number;
  /** When the reference watch delivered it. */
  readonly atMs: number;
  readonly before: Step | undefined;
  /** Whether a request has been matched to this change. */
  isExplained: boolean;
  /** When the acknowledged request for this change started; 0 if none is known. */
  requestedMs: number;
}

/** All steps, by key and by revision. */
export class Timeline {
  /** In revision order, excluding the initial state. */
  readonly steps: Step[] = [];
  /** The newest known revision. */
  revision = 0;
  /** Whether the reference watch ended cleanly, after the last write. */
  isComplete = false;
  readonly #byKey = new Map<string, Step[]>();
  readonly #byFolder = new Map<string, string[]>();

  /** Loads the state at the start of the run. */
  begin({ revision, found, endMs: atMs }: ReadRecord): void {
    this.revision = revision;
    for (const [key, value, modRevision, createRevision, version] of found) {
      const state = { key, value, revision: modRevision, createRevision, version };
      this.#append({ ...state, atMs, before: undefined, isExplained: true, requestedMs: 0 });
    }
  }

  /** Appends the next change. The event's previous value and version are checked elsewhere. */
  add({ key: told, revision, value, atMs }: EventRecord): Step {
    const before = this.#byKey.get(told)?.at(-1);
    // Each parsed record has its own copy of the key. Share one string per key to save memory.
    const key = before?.key ?? told;
    const isNew = before === undefined || before.value === '';
    const step: Step = {
      key,
      revision,
      value,
      createRevision: value === '' ? 0 : isNew ? revision : before.createRevision,
      version: value === '' ? 0 : (before?.version ?? 0) + 1,
      atMs,
      before,
      isExplained: false,
      requestedMs: 0,
    };
    this.revision = revision;
    this.steps.push(step);
    this.#append(step);
    return step;
  }

  /** The step in force at a revision; undefined before the first one. */
  at(key: string, revision: number): Step | undefined {
    const steps = this.#byKey.get(key) ?? [];
    return steps[firstAbove(steps, revision) - 1];
  }

  /** The first step after a revision. */
  after(key: string, revision: number): Step | undefined {
    const steps = this.#byKey.get(key) ?? [];
    return steps[firstAbove(steps, revision)];
  }

  /** The first revision, from `floor` on, at which the key's state satisfies `isWanted`. */
  firstSince(
    key: string,
    floor: number,
    isWanted: (step: Step | undefined) => boolean,
  ): number | undefined {
    if (isWanted(this.at(key, floor))) return floor;
    let step = this.after(key, floor);
    while (step !== undefined && !isWanted(step)) step = this.after(key, step.revision);
    return step?.revision;
  }

  /** Every key that has ever been in the selection's range. */
  keysIn(selection: Selection): string[] {
    const { range } = selection;
    if (range !== '' && !range.endsWith('/')) return [range];
    const folders = [...this.#byFolder].filter(([folder]) => coversKey(selection, folder));
    return folders.flatMap(([, keys]) => keys);
  }

  #append(step: Step): void {
    const { key } = step;
    const steps = this.#byKey.get(key);
    if (steps !== undefined) {
      steps.push(step);
      return;
    }
    this.#byKey.set(key, [step]);
    const folder = key.slice(0, key.lastIndexOf('/') + 1);
    this.#byFolder.getOrInsert(folder, []).push(key);
  }
}

/** The modRevision that a condition is compared with: 0 if there is no such key. */
export function modRevisionOf(step: Step | undefined): number {
  return step === undefined || step.value === '' ? 0 : step.revision;
}

/** The index of the first step after `revision` in an ascending list. */
export function firstAbove(steps: readonly Step[], revision: number): number {
  return firstWhere(0, steps.length, (at) => (steps[at] as Step).revision > revision);
}
