/**
 * Goal: `docs/tour.md` works as written. Method: types the page's commands into two real shells,
 * presses the keys that it names, and compares the output with the page's. Only the ports differ.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { findKubectl } from '../../launch/kubectl';
import { eventually, keelson } from '../../launch/process-cluster';
import { missingPrograms, Shell } from './shell';
import { ShownOutput } from './shown-output';

const CTRL_C = '\u0003';

const page = fs.readFileSync(join(packageRoot(), 'docs/tour.md'), 'utf8');
const [steps = ''] = page.split('## How the parts fit');
const [setUp, demo, demoScreen, ...blocks] = [...steps.matchAll(/^```\w*\n([^]*?)\n```/gm)].map(
  ([, block = '']) => block,
);

/** Any number but 0 may differ. */
const shownOutput = new ShownOutput(/\b[1-9]\d*/g);

/** Opens the reader's two terminals, in a folder that has the build of a checkout. */
async function openTerminals(t: Test) {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'keelson-tour-'));
  fs.symlinkSync(join(packageRoot(), 'dist'), join(cwd, 'dist'));
  const PATH = [dirname(process.execPath), dirname(findKubectl()), process.env['PATH']].join(':');
  const one = new Shell(cwd, { PATH, HOME: cwd });
  const two = new Shell(cwd, { PATH, HOME: cwd });
  t.teardown(async () => {
    await Promise.all([one.close(), two.close()]);
    const dataDir = join(cwd, 'keelson-tour', '.keelson');
    if (fs.existsSync(join(dataDir, 'up.json'))) await keelson(['down', '--data-dir', dataDir]);
    // A process that is still ending may write there.
    fs.rmSync(cwd, { recursive: true, force: true, maxRetries: 10 });
  });
  for (const shell of [one, two]) {
    await shell.prompt();
    for (const line of setUp!.split('\n')) await shell.run(line);
  }
  return { one, two };
}

async function playDemo(t: Test, shell: Shell): Promise<void> {
  const frame = () => shell.output.split('keelson demo').at(-2) ?? '';
  const sees = (pattern: RegExp) =>
    eventually(`the demo shows ${pattern}`, () => pattern.exec(frame()) ?? undefined);
  const leaderWithWrites = /(\d) +replica-\d +leader[^]*writes +[1-9]/;

  shell.type(`${demo!.replace('one$ ', '')}\n`);
  shell.type(`${(await sees(leaderWithWrites))[1]}k`);
  await eventually('the demo shows the screen of the page', () =>
    shownOutput.hasRows(frame(), demoScreen!.split('\n')) ? true : undefined,
  );
  shell.type(`${(await sees(leaderWithWrites))[1]}k`);
  await sees(/ killed [^]* killed [^]*writes +none/);
  shell.type('h');
  await sees(leaderWithWrites);
  t.match(frame(), 'of which 0 lost');
  shell.type('q');
  await shell.prompt();
}

t.test('the tour works as written', { skip: missingPrograms('jq') }, async (t) => {
  const { one, two } = await openTerminals(t);
  await playDemo(t, one);

  let processes = '';
  const leaders: { name: string; term: number }[] = [];
  for (const step of blocks.flatMap((block) => block.split(/\n(?=\w+\$ )/))) {
    const [, terminal, command = ''] = /^(one|two)\$ (.*)/.exec(step) ?? [];
    const shown = step.split('\n').slice(terminal === undefined ? 0 : 1);
    const shell = terminal === 'two' ? two : one;

    if (terminal === undefined || command.includes('--raw')) {
      // The watch keeps running, and a block without a prompt is what it prints next.
      if (terminal !== undefined) shell.type(`${command}\n`);
      shownOutput.check(t, await shell.lines(shown.length), shown);
    } else if (command === 'keelson status') {
      const table = await eventually('all replicas are up, and one leads', async () => {
        const output = await shell.run(`${command} || true`);
        return shownOutput.hasRows(output, shown) ? output : undefined;
      });
      const [, name = '', term] = /^(\S+) +leader +(\d+)/m.exec(table)!;
      leaders.push({ name, term: Number(term) });
    } else if (command.startsWith('keelson undelete')) {
      shell.type(`${command}\n`);
      await eventually('undelete asks', () => shell.output.includes('[y/N]') || undefined);
      // The terminal does not echo the answer.
      shownOutput.check(t, (await shell.run('y')).replace('[y/N] ', '$&y\n'), shown);
    } else if (command === 'keelson ui') {
      shell.type(`${command} --port 0\n`);
      const link = await shell.lines(1);
      shownOutput.check(t, link, shown);
      t.equal((await fetch(link)).status, 200, 'the page is served');
      t.equal(one.output, '', 'the watch has printed nothing else, and still runs');
      for (const each of [one, two]) each.type(CTRL_C);
      await Promise.all([one.prompt(130), two.prompt()]);
    } else if (command.startsWith('keelson up')) {
      processes = await shell.run(`${command} --port 0`);
      shownOutput.check(t, processes, shown);
    } else {
      const pid = () => new RegExp(`${leaders[0]!.name} .* process (\\d+)`).exec(processes)![1]!;
      shownOutput.check(t, await shell.run(command.replace('PID', pid)), shown);
    }
  }
  t.ok(leaders[1]!.term > leaders[0]!.term, 'the kill caused an election');
  t.equal(shownOutput.revisionCount, 6, 'the page shows six revisions');
});
