/** `npm run bench -- library`: `keelson/store` beside other embedded stores. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { THIS_BUILD, type Build } from '../harness/builds';
import { formatRatio, formatValue, printMachine } from '../harness/comparison';
import { median } from '../test-kit/measure';
import { install, pack } from './install';
import { measure, ROWS, type Sample, type Side } from './measure';

/** The first is the base of the ratios. */
const PEERS = [
  { module: '@deno/kv', version: '0.14.0' },
  { module: 'better-sqlite3', version: '13.2.0' },
  { module: 'lmdb', version: '3.5.9' },
] as const;

/** Prints the medians of alternating rounds. Returns the exit code. */
export async function benchLibrary(rounds: number, beside: readonly Build[]): Promise<number> {
  const root = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  const ended = new AbortController();
  try {
    console.error(`Installing into ${root}`);
    const ours = [...beside, THIS_BUILD].flatMap((build) => installBuild(root, build));
    const sides = [...installPeers(root), ...ours];
    const columns = sides.map((side) => ({ ...side, samples: [] as Sample[] }));
    for (let round = 1; round <= rounds; round++) {
      console.error(`Round ${round} of ${rounds}`);
      for (const column of columns) {
        column.samples.push(await measure(column, mkdtempSync(join(root, 'data-')), ended.signal));
      }
    }
    printTable(columns);
    return 0;
  } finally {
    ended.abort();
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  }
}

function installPeers(root: string): readonly Side[] {
  return PEERS.map(({ module, version }) => ({
    name: `${module} ${version}`,
    module,
    project: install(root, `${module}@${version}`),
  }));
}

function installBuild(root: string, build: Build): readonly Side[] {
  const side = { module: 'keelson/store', project: install(root, pack(root, build)) } as const;
  return [
    { ...side, name: `${build.name}, host` },
    { ...side, name: `${build.name}, guest`, isGuest: true },
  ];
}

function printTable(columns: readonly (Side & { readonly samples: readonly Sample[] })[]): void {
  printMachine();
  console.log(`In parentheses: the figure divided by that of ${PEERS[0].module}.\n`);
  console.log(`| | ${columns.map(({ name }) => name).join(' | ')} |`);
  console.log(`|${'---|'.repeat(columns.length + 1)}`);
  for (const row of Object.keys(ROWS) as (keyof Sample)[]) {
    const medians = columns.map(({ samples }) => median(samples.map((sample) => sample[row])));
    const [base = Number.NaN, ...others] = medians;
    const cells = others.map((value) => `${formatValue(value)} (${formatRatio(value / base)})`);
    console.log(`| ${[ROWS[row], formatValue(base), ...cells].join(' | ')} |`);
  }
}
