/** `npm run bench -- kind`: how soon a cluster and its Pods run, and what a Pod costs. */
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemCode } from '../../base/node';
import { removeFolder } from '../../testing/command/remove-folder';
import { programsLayer, savedEntries, tarOf } from '../../testing/images/archive/test-support';
import { clientOf, installKind } from '../../testing/kind/test-support';
import { median } from '../test-kit/measure';

const ROUNDS = 5;
const POD_COUNT = 50;
const CONTAINER = { image: 'idle:1', command: ['/bin/sleep', '86400'] };

/** Prints the median and the worst of several rounds. Returns the exit code. */
export async function benchKind(): Promise<number> {
  const home = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  const image = { name: CONTAINER.image, layers: [programsLayer(['sleep'])] };
  writeFileSync(join(home, 'image.tar'), tarOf(savedEntries(image)));
  const { kind, serverPid } = await installKind(home, '--unknown-images fail');
  const rows = new Map<string, readonly number[]>();
  const note = (title: string, value: number): void =>
    void rows.set(title, [...(rows.get(title) ?? []), value]);
  const time = async (title: string, action: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await action();
    note(`${title}, s`, (performance.now() - startMs) / 1000);
  };
  try {
    for (let round = 0; round < ROUNDS; round++) {
      await time('`kind create cluster`', () => kind('create cluster'));
      await kind('load image-archive image.tar');
      const { runPod } = clientOf(home);
      const idleMb = ownMegabytes(serverPid('kind'), 0);
      await time('the first Pod, until Ready', () => runPod('first', CONTAINER));
      await time('the second Pod', () => runPod('second', CONTAINER));
      const rest = Array.from({ length: POD_COUNT - 2 }, (_, i) => `pod-${i}`);
      await time(`${rest.length} more at once`, () =>
        Promise.all(rest.map((name) => runPod(name, CONTAINER))),
      );
      note('memory without Pods, MB', idleMb);
      note(
        `added by each of ${POD_COUNT} Pods, MB`,
        (ownMegabytes(serverPid('kind'), POD_COUNT) - idleMb) / POD_COUNT,
      );
      await time('`kind delete cluster`', () => kind('delete cluster'));
    }
  } finally {
    await kind('delete cluster');
    removeFolder(home);
  }
  console.log(
    `${cpus().length} x ${cpus()[0]?.model ?? 'unknown CPU'}, Node.js ${process.versions.node}\n`,
  );
  console.log(`| | median of ${ROUNDS} | worst |\n|---|---|---|`);
  for (const [title, values] of rows)
    console.log(`| ${title} | ${median(values).toFixed(2)} | ${Math.max(...values).toFixed(2)} |`);
  return 0;
}

/** The PSS of the server and all its descendants, except the containers' own programs. */
function ownMegabytes(server: number, containers: number): number {
  const all = familyOf(String(server));
  const own = all.filter(
    (pid) => readProc(`${pid}/cmdline`) !== `${CONTAINER.command.join('\0')}\0`,
  );
  if (all.length - own.length !== containers)
    throw new Error(`${all.length - own.length} containers run instead of ${containers}`);
  const kibibytes = own.map((pid) =>
    Number(/^Pss:\s+(\d+)/m.exec(readProc(`${pid}/smaps_rollup`))?.[1] ?? 0),
  );
  return (kibibytes.reduce((sum, each) => sum + each) * 1024) / 1e6;
}

function familyOf(root: string): readonly string[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const parents = pids.map((pid) => /^PPid:\s+(\d+)/m.exec(readProc(`${pid}/status`))?.[1]);
  const below = (pid: string): string[] => [
    pid,
    ...pids.filter((_, i) => parents[i] === pid).flatMap(below),
  ];
  return below(root);
}

/** Empty for a process that has ended. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(systemCode(error) ?? '')) return '';
    throw error;
  }
}
