/** Turns what a detector has seen into findings. */
import { evidenceLine } from '../../../base/findings/wording';
import type { StoreFinding } from '../contract';

/** How many findings of each kind are reported. */
export const FINDINGS_MAX = 100;

/** A revision, and when it was seen. */
export interface Moment {
  readonly revision: number;
  readonly timeMs: number;
}

/** What happened at a revision. */
export interface Fact extends Moment {
  readonly text: string;
}

/** The lines of evidence, by revision. */
export function inOrder(facts: readonly (Fact | undefined)[]): string[] {
  return facts
    .filter((fact) => fact !== undefined)
    .toSorted((a, b) => a.revision - b.revision)
    .map(({ timeMs, revision, text }) => evidenceLine(timeMs, `revision ${revision}: ${text}`));
}

/** Turns the occurrences with the same `id` into one finding: the last, with their count. */
export function merged(all: readonly (readonly [id: string, StoreFinding])[]): StoreFinding[] {
  const findings = new Map<string, StoreFinding>();
  for (const [id, finding] of all) {
    findings.set(id, { ...finding, count: finding.count + (findings.get(id)?.count ?? 0) });
  }
  return [...findings.values().take(FINDINGS_MAX)];
}

/** Keeps for each id the finding with the highest count. */
export class Longest {
  readonly #findings = new Map<string, StoreFinding>();

  report(id: string, finding: StoreFinding): void {
    const known = this.#findings.get(id);
    if (known === undefined ? this.#findings.size < FINDINGS_MAX : finding.count >= known.count) {
      this.#findings.set(id, finding);
    }
  }

  all(): StoreFinding[] {
    return [...this.#findings.values()];
  }
}
