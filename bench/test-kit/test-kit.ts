/** `npm run bench -- testing`: `startKeelson()` beside kube-apiserver as envtest runs it. */
import { readdirSync, rmSync } from 'node:fs';
import { builtPath } from '../../base/node/package-info';
import { printControlPlaneVersions } from '../harness/control-plane';
import { measureControlPlane, measureKit, median, type KitSample, type Sample } from './measure';

const ROUNDS = 3;

/** Prints the medians of alternating rounds. Returns the exit code. */
export async function benchTestKit(): Promise<number> {
  if (!printControlPlaneVersions()) return 2;
  for (const name of readdirSync(builtPath('bin'))) {
    if (/^worker\.js\..*\.cache$/.test(name)) rmSync(builtPath(`bin/${name}`));
  }
  const uncached = await measureKit();
  const kitSamples: KitSample[] = [];
  const realSamples: Sample[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    kitSamples.push(await measureKit());
    realSamples.push(await measureControlPlane());
  }
  const kit = (name: keyof KitSample): number => median(kitSamples.map((each) => each[name]));
  const real = (name: keyof Sample): number => median(realSamples.map((each) => each[name]));
  const compare = (title: string, name: keyof Sample, target = ''): void =>
    printRow(title, kit(name), real(name), target);

  printCells('', ['keelson', 'real', 'ratio', 'target']);
  compare('import to first response, ms', 'startMs', '<= 1/6');
  compare('  CPU, ms', 'startCpuMs');
  printRow('  first run after install, ms', uncached.startMs, real('startMs'), '');
  compare('first 500 creates, per second', 'createsPerSecond', '>= 1.5');
  compare('  CPU per create, ms', 'createCpuMs');
  printRow("reset of 20 objects / real's start, ms", kit('resetMs'), real('startMs'), '<= 1/200');
  printRow("fork / real's start, ms", kit('forkMs'), real('startMs'), '<= 1/25');
  compare('memory of the first instance, MB', 'residentMb', '<= 0.5');
  printCells('memory of each fork, MB', [format(kit('forkMb')), '', '', '<= 10 MB']);
  return 0;
}

function printRow(title: string, kit: number, real: number, target: string): void {
  const ratio = kit < real / 3 ? `1/${format(real / kit)}` : (kit / real).toFixed(2);
  printCells(title, [format(kit), format(real), ratio, target]);
}

function printCells(title: string, cells: readonly string[]): void {
  console.log(
    title.padEnd(40) +
      cells
        .map((cell) => cell.padStart(10))
        .join('')
        .trimEnd(),
  );
}

function format(value: number): string {
  return value.toFixed(value < 10 ? 1 : 0);
}
