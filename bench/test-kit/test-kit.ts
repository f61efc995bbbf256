/** `npm run bench -- testing`: `startKeelson()` beside kube-apiserver as envtest runs it. */
import { readdirSync, rmSync } from 'node:fs';
import { builtPath } from '../../base/node/package-info';
import { printComparison, printHead, type Result } from '../harness/comparison';
import { printControlPlaneVersions } from '../harness/control-plane';
import { measureControlPlane, measureKit, median, type KitSample, type Sample } from './measure';

const ROUNDS = 3;

interface Row {
  readonly title: string;
  readonly unit: string;
  readonly value: keyof KitSample;
  /** The real pair's figure to compare it with. */
  readonly real: keyof Sample;
  readonly cpu?: keyof Sample;
  readonly isUncached?: boolean;
}

const TO_START = { unit: ' ms', real: 'startMs' } as const;
const START = { ...TO_START, value: 'startMs', cpu: 'startCpuMs' } as const;
const CREATES = {
  value: 'createsPerSecond',
  real: 'createsPerSecond',
  cpu: 'createCpuMs',
} as const;
const ROWS: readonly Row[] = [
  { title: 'start', ...START },
  { title: 'start, first run after an install', ...START, isUncached: true },
  { title: 'first 500 creates', unit: '/s', ...CREATES },
  { title: 'reset, against the real start', ...TO_START, value: 'resetMs' },
  { title: 'fork, against the real start', ...TO_START, value: 'forkMs' },
  { title: 'memory', unit: ' MB', value: 'residentMb', real: 'residentMb' },
  { title: 'memory of each fork', unit: ' MB', value: 'forkMb', real: 'residentMb' },
];

/** Prints the medians of alternating rounds. Returns the exit code. */
export async function benchTestKit(): Promise<number> {
  if (!printControlPlaneVersions()) return 2;
  for (const name of readdirSync(builtPath('bin'))) {
    if (/^main\.js\.kit-server-.*\.cache$/.test(name)) rmSync(builtPath(`bin/${name}`));
  }
  const uncached = [await measureKit()];
  const samples: KitSample[] = [];
  const realSamples: Sample[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    samples.push(await measureKit());
    realSamples.push(await measureControlPlane());
  }
  printHead('kube-apiserver');
  for (const { title, unit, value, real, cpu, isUncached = false } of ROWS) {
    const ours = resultOf(isUncached ? uncached : samples, value, cpu);
    const results = [resultOf(realSamples, real, cpu), ours];
    printComparison({ title, unit, better: unit === '/s' ? 'higher' : 'lower', results });
  }
  return 0;
}

function resultOf<Name extends string>(
  samples: readonly Readonly<Record<Name, number>>[],
  value: Name,
  cpu: Name | undefined,
): Result {
  const medianOf = (name: Name): number => median(samples.map((sample) => sample[name]));
  return { value: medianOf(value), cpu: cpu === undefined ? undefined : medianOf(cpu) };
}
