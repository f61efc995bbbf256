/**
 * Runs a few fixed simulator seeds in every test run; `npm run sim` runs more. They need their own
 * process, because a run disables real clocks and randomness process-wide.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { minimise } from '../../base/async/delta-debugging';

/** Runs the simulator's command line, and returns its exit code and output. */
async function sim(...flags: readonly string[]): Promise<{ code: number | null; text: string }> {
  const child = spawn(
    process.execPath,
    ['--stack-trace-limit=6', join(__dirname, 'main.js'), ...flags],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (part: string) => (text += part));
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  return { code, text };
}

t.setTimeout(isLongRun ? 1_200_000 : 580_000);

t.test('fixed seeds violate no invariant and are deterministic', async (t) => {
  const seeds = isLongRun ? 16 : 4;
  const { code, text } = await sim('--seed=fixed.', `--seeds=${seeds}`, '--jobs=1');
  t.equal(code, 0, text);
  t.match(text, new RegExp(`^${seeds} seeds, 0 failed`, 'm'));
  t.comment(text);
});

t.test('the saved regression schedules pass', async (t) => {
  const { code, text } = await sim(`--schedule=${join(__dirname, 'regressions')}`);
  t.equal(code, 0, text);
  t.match(text, /^vote-before-sync: holds/m);
});

t.test('a power cut of all members at any engine event loses nothing (S4)', async (t) => {
  const { code, text } = await sim(`--power-cuts=${isLongRun ? 3 : 20}`);
  t.equal(code, 0, text);
  t.match(text, /^[1-9]\d* power cuts, [1-9]\d* calls, 0 failures$/m);
});

t.test('delta debugging finds the smallest part that fails', async (t) => {
  const items = Array.from({ length: 100 }, (_, i) => i);
  let asked = 0;
  const needs = (wanted: readonly number[]) => (part: readonly number[]) => {
    asked += 1;
    return Promise.resolve(wanted.every((each) => part.includes(each)));
  };
  t.strictSame(await minimise(items, needs([3, 40, 41, 97])), [3, 40, 41, 97]);
  t.ok(asked < 300, `asked ${asked} times`);
  t.strictSame(await minimise(items, needs([])), []);
});
