/** What `npm run bench -- store` prints: a row for each workload, the same figures of each peer. */
import type { StorePeer } from '../harness/peer';

/** Figures by name and unit, in the order in which they are shown. */
export type Figures = Readonly<Record<string, number>>;

/** One workload. */
export interface Row {
  readonly workload: string;
  readonly figures: Readonly<Record<StorePeer['name'], Figures>>;
}

/** Measures one peer after the other: a machine whose speed drifts slows both. */
export async function measureRow(
  workload: string,
  peers: readonly StorePeer[],
  measure: (peer: StorePeer) => Promise<Figures>,
): Promise<Row> {
  const figures: Record<string, Figures> = {};
  for (const peer of peers) figures[peer.name] = await measure(peer);
  return { workload, figures };
}

/** Each peer on a line, then the first one's figures as multiples of the second's. */
export function printRow({ workload, figures }: Row): void {
  console.log(`\n${workload}`);
  for (const [name, each] of Object.entries(figures)) printLine(name, each, '');
  const [ours, other] = Object.values(figures);
  if (ours === undefined || other === undefined) return;
  const ratios = Object.entries(ours).map(([name, value]) => [name, value / (other[name] ?? 0)]);
  printLine('ratio', Object.fromEntries(ratios) as Figures, ' x');
}

function printLine(name: string, figures: Figures, times: string): void {
  const parts = Object.entries(figures).map(([unit, value]) => `${short(value)}${times} ${unit}`);
  console.log(`  ${name.padEnd(8)} ${parts.join('  ')}`);
}

function short(value: number): string {
  return Math.abs(value) >= 9.95 ? value.toFixed(0) : value.toPrecision(2);
}
