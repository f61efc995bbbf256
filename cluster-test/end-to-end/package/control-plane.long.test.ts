/**
 * Goal: `docs/kubernetes/control-plane.md`, and the README's HTTP requests, work as written.
 * Method: types their commands into a real shell, and compares the output with the page's. Only
 * the API's port differs.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { findKubectl } from '../../launch/kubectl';
import { eventually, keelson } from '../../launch/process-cluster';
import { missingPrograms, Shell } from './shell';
import { ShownOutput } from './shown-output';

/** Revisions, the API's port, and which replica leads. */
const VARYING = /\b2\d\d\b|\b6443\b|(?<=replica-)\d/g;

interface Step {
  readonly command: string;
  /** Undefined if the page does not show the output. */
  readonly shown?: readonly string[];
}

/** The commands under each heading of a page, by that heading. */
function sectionsOf(page: string): Map<string, Step[]> {
  const sections = fs.readFileSync(join(packageRoot(), page), 'utf8').split(/^##? /m).slice(1);
  return new Map(sections.map((text) => [text.slice(0, text.indexOf('\n')), stepsOf(text)]));
}

function stepsOf(text: string): Step[] {
  return [...text.matchAll(/^```(\w*)\n([^]*?)\n```/gm)].flatMap(([, language, block = '']) => {
    if (language !== 'console') {
      return [...block.matchAll(/.*<<'EOF'\n[^]*?\nEOF|.+/g)].map(([command]) => ({ command }));
    }
    return block.split(/\n(?=\$ )/).map((step) => {
      const [line = '', ...shown] = step.split('\n');
      return { command: line.slice('$ '.length), shown };
    });
  });
}

/** Opens the reader's terminal, in a folder that has the build of a checkout. */
async function openTerminal(t: Test): Promise<Shell> {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'keelson-control-plane-'));
  fs.symlinkSync(join(packageRoot(), 'dist'), join(cwd, 'dist'));
  const PATH = [dirname(process.execPath), dirname(findKubectl()), process.env['PATH']].join(':');
  const shell = new Shell(cwd, { PATH, HOME: cwd });
  t.teardown(async () => {
    await shell.close();
    const dataDir = join(cwd, 'fleet', '.keelson');
    if (fs.existsSync(join(dataDir, 'up.json'))) await keelson(['down', '--data-dir', dataDir]);
    fs.rmSync(cwd, { recursive: true, force: true });
  });
  await shell.prompt();
  // The page's pipelines end in jq, which would hide a failure.
  await shell.run('set -o pipefail');
  return shell;
}

t.test('the pages work as written', { skip: missingPrograms('jq', 'curl') }, async (t) => {
  const shell = await openTerminal(t);
  let port: string | undefined;

  const follow = async (t: Test, steps: readonly Step[], page: ShownOutput): Promise<void> => {
    for (const { command, shown } of steps) {
      if (command === 'keelson status') {
        await eventually('all replicas vote, and one leads', async () => {
          return page.hasRows(await shell.run(`${command} || true`), shown!) || undefined;
        });
        continue;
      }
      // Later starts get no port, so they must remember this one.
      const isFirstStart = port === undefined && command.startsWith('keelson up');
      const typed = isFirstStart ? `${command} --port 0` : command.replace(':6443', `:${port}`);
      const output = await shell.run(typed);
      if (isFirstStart) port = /API: https:\S+:(\d+)/.exec(output)![1];
      if (shown !== undefined) page.check(t, output, shown);
    }
  };

  const sections = [...sectionsOf('docs/kubernetes/control-plane.md').values()];
  const cleanUp = sections.pop()!;
  const tutorial = new ShownOutput(VARYING);
  await follow(t, sections.flat(), tutorial);
  t.equal(tutorial.revisionCount, 5, 'the tutorial shows five revisions');

  const example = sectionsOf('README.md').get('Use it over HTTP') ?? [];
  assert(example.some(({ command }) => command.includes('watch=1')));
  await follow(t, example, new ShownOutput(VARYING));
  await follow(t, cleanUp, tutorial);
});
