/** `npm run bench -- operators`: the envtest stand-ins beside the real etcd and kube-apiserver. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAssets } from '../../testing/envtest/assets';
import { printComparison, printHead, type Comparison } from '../harness/comparison';
import { printControlPlaneVersions, startControlPlane } from '../harness/control-plane';
import { percentile } from '../harness/workload';
import { coldConvertedList, repeatedConvertedList } from './converted-list';
import type { OperatorRow, Sample } from './row';
import { envtestStart } from './start';
import { webhookCreate } from './webhook-create';

/** The rows, by their names for `--only`. */
export const OPERATOR_PARTS = {
  start: envtestStart,
  webhook: webhookCreate,
  'cold-list': coldConvertedList,
  'repeated-list': repeatedConvertedList,
} as const satisfies Readonly<Record<string, OperatorRow>>;

const ROUNDS = 3;

/** Runs the comparison and prints it; returns the exit code. */
export async function benchOperators(
  parts: readonly (keyof typeof OPERATOR_PARTS)[],
): Promise<number> {
  if (!printControlPlaneVersions()) return 2;
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-assets-'));
  const results = parts.map((name): Result => ({
    row: OPERATOR_PARTS[name],
    keelson: [],
    real: [],
  }));
  try {
    const assets = writeAssets({ directory, args: [], env: process.env });
    // The sides take turns, so that a change in the machine's speed affects both.
    for (let round = 0; round < ROUNDS; round++) {
      await measure(results, 'keelson', assets);
      await measure(results, 'real');
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  printHead('kube-apiserver');
  for (const result of results) printComparison(comparisonOf(result));
  return 0;
}

interface Result {
  readonly row: OperatorRow;
  readonly keelson: Sample[];
  readonly real: Sample[];
}

async function measure(
  results: readonly Result[],
  side: 'keelson' | 'real',
  assets?: string,
): Promise<void> {
  const plane = await startControlPlane(assets);
  try {
    for (const result of results) result[side].push(await result.row.measure(plane));
  } finally {
    await plane.close();
  }
}

function comparisonOf({ row, keelson, real }: Result): Comparison {
  const median = (samples: readonly Sample[], field: keyof Sample): number =>
    percentile(
      samples.map((sample) => sample[field]).sort((a, b) => a - b),
      0.5,
    );
  const results = [real, keelson].map((samples) => ({
    value: median(samples, 'ms'),
    cpu: median(samples, 'cpuMs'),
  }));
  return { title: row.title, unit: ' ms', better: 'lower', results };
}
