/**
 * Goal: old log entries replay to the same results and hashes (S2).
 * Method: the archive has random commands as 0.4.0 encoded them, and what it made of each.
 * They are applied with tiny limits, and the state is reopened between slices.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { decodeCommand } from '../../../store/command';
import { MemoryEngine } from '../../../store/engine';
import { Bench } from '../../../store/state/test-support';
import { tuningWith } from '../../../store/tuning';
import { expectSame } from '../conversion/states';
import { unpack } from './archive';

interface Recorded {
  readonly steps: readonly { readonly commands: readonly string[]; readonly results: unknown }[];
  readonly stateHash: unknown;
}

async function replay({ steps, stateHash }: Recorded, random: SeededRandom) {
  const tuning = tuningWith({ batchLimits: { keysMax: random.pick([1, 4, 1e6]), bytesMax: 1e6 } });
  let bench = await Bench.open(new MemoryEngine(), { tuning });
  for (const { commands, results } of steps) {
    const decoded = commands.map((command) => decodeCommand(Buffer.from(command, 'base64')));
    expectSame('results', (await bench.apply(...decoded)).results, results);
    for (let slices = random.below(4); slices > 0; slices--) await bench.store.compactSlice(3);
    if (random.below(6) === 0) bench = await Bench.open(bench.engine.fork(), { tuning });
  }
  expectSame('hash', bench.store.stateHash(), stateHash);
}

t.test('the entries of 0.4.0 give the results and hashes that they gave then', async (t) => {
  const folder = t.testdir();
  await unpack('0.4.0-verdicts', folder);
  const runs = JSON.parse(readFileSync(join(folder, 'verdicts.json'), 'utf8')) as Recorded[];
  t.equal(runs.length, 20);
  for (const [index, run] of runs.entries()) {
    await t.resolves(replay(run, new SeededRandom(`replay ${index}`)), `run ${index}`);
  }
});
