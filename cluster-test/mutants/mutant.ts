/** A mutant is a deliberate bug in a copy of the sources, which the tests must detect. */

/** A test that should detect a mutant. */
export type Killer =
  /** A test file, run alone. */
  | { readonly kind: 'test'; readonly file: string }
  /** A run of `seeds` simulator seeds, which stops at the first failure. */
  | { readonly kind: 'sim'; readonly seeds: number }
  /** The first `seeds` seeds of the storage test, up to the first failure. */
  | { readonly kind: 'storage'; readonly seeds: number }
  /** A minute of `keelson cluster-test` with only these faults. */
  | { readonly kind: 'cluster'; readonly faults: string };

/** One textual change. */
export interface Patch {
  readonly file: string;
  /** Occurs exactly once in the file. */
  readonly old: string;
  readonly new: string;
}

/** One bug. */
export interface Mutant {
  /** Describes the bug. */
  readonly name: string;
  /** The rule it breaks. */
  readonly rule: string;
  readonly patches: readonly Patch[];
  /** Cheapest first. */
  readonly killers: readonly Killer[];
}

/** A test file as a killer. */
export function test(file: string): Killer {
  return { kind: 'test', file: `${file}.test.ts` };
}

/** Seeds of the simulator as a killer. */
export function sim(seeds = 60): Killer {
  return { kind: 'sim', seeds };
}

/** Seeds of the storage test as a killer. */
export function storage(seeds = 20): Killer {
  return { kind: 'storage', seeds };
}

/** `keelson cluster-test` as a killer; `faults` are comma-separated names from the catalogue. */
export function cluster(faults: string): Killer {
  return { kind: 'cluster', faults };
}

/** Applies a patch to `text`; throws unless it matches exactly once. */
export function patched(text: string, { file, old, new: next }: Patch): string {
  const parts = text.split(old);
  if (parts.length !== 2) {
    throw new Error(
      `Cannot patch ${file} as the text to replace must be there once: received ` +
        `${parts.length - 1} times ${JSON.stringify(old)}. Change the mutant with the code`,
    );
  }
  return parts.join(next);
}
