/** The findings that a server keeps. The bound is per kind, so one cannot crowd out another. */
import {
  FINDINGS_PER_KIND_MAX,
  type Finding,
  type FindingKind,
  type FindingPage,
} from '../finding-contract';

/** Findings by a key that says which of them are the same, in the order of their discovery. */
export class FindingList {
  readonly #byKind = new Map<FindingKind, Map<string, Finding>>();
  readonly #truncated = new Set<FindingKind>();

  /** Adds a finding, or replaces the same one unless that has a higher count. */
  report(key: string, finding: Finding): void {
    const findings = this.#byKind.getOrInsertComputed(finding.kind, () => new Map());
    const known = findings.get(key);
    if (known === undefined && findings.size >= FINDINGS_PER_KIND_MAX) {
      this.#truncated.add(finding.kind);
    } else if (finding.count >= (known?.count ?? 0)) {
      findings.set(key, finding);
    }
  }

  get(kind: FindingKind, key: string): Finding | undefined {
    return this.#byKind.get(kind)?.get(key);
  }

  has(kind: FindingKind): boolean {
    return (this.#byKind.get(kind)?.size ?? 0) > 0;
  }

  withdraw(kind: FindingKind, key: string): void {
    this.#byKind.get(kind)?.delete(key);
  }

  /** Reports all findings of another list. */
  include(other: FindingList): void {
    for (const findings of other.#byKind.values()) {
      for (const [key, finding] of findings) this.report(key, finding);
    }
    for (const kind of other.#truncated) this.#truncated.add(kind);
  }

  page(): FindingPage {
    const items = [...this.#byKind.values()].flatMap((findings) => [...findings.values()]);
    return { items, truncated: [...this.#truncated] };
  }
}
