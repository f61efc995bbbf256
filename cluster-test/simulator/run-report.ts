/** The part of a seed's report that every kind of run has. */
import type { SeedFailure, SeedReport } from './run-seed';

/** The totals count a missing figure as 0. */
export interface RunReport extends Partial<Omit<SeedReport, 'swarm' | 'failure'>> {
  readonly seed: string;
  readonly swarm: Pick<SeedReport['swarm'], 'size' | 'pace'>;
  readonly virtualMs: number;
  readonly faults: SeedReport['faults'];
  readonly marks: SeedReport['marks'];
  readonly digest: string;
  readonly recoveryMs: number;
  readonly violations: readonly string[];
  /** Only a run with a list of faults can be shrunk. */
  readonly failure?: Pick<SeedFailure, 'violations' | 'trace'> & Partial<SeedFailure>;
}
