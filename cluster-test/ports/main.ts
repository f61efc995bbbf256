/** `npm run ports`: the test of `ports.test.ts` for any seeds, or for some minutes. */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { Campaign, drawCase } from './campaign';
import type { Port } from './servers/port';
import { Servers } from './servers/servers';

const USAGE = `Usage: npm run ports -- [options]

  --minutes=N     play seeds for this time (default: 1, or until the end of --seeds)
  --seeds=A..B    play these seeds, without B; A alone has no end (default: a random start)
  --one-by-one    check the servers after each seed, and print the one that fails`;

const SEEDS_PER_ROUND = 500;
const REPORT_INTERVAL_MS = 60_000;
const SHOWN_BYTES = 600;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seeds: { type: 'string', default: String(randomInt(2 ** 40)) },
    'one-by-one': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

function printCase(seed: number, ports: readonly Port[]): void {
  const [port, { writes, ...rest }] = drawCase(seed, ports);
  console.log(`Seed ${seed} goes to "${port.name}":`, rest);
  for (const { bytes, then } of writes) {
    console.log({ text: bytes.toString('latin1', 0, SHOWN_BYTES), length: bytes.length, then });
  }
}

async function run(servers: Servers, first: number, end: number, minutes: number): Promise<void> {
  const campaign = new Campaign(servers);
  const step = values['one-by-one'] ? 1 : SEEDS_PER_ROUND;
  const endMs = performance.now() + minutes * 60_000;
  let reportMs = performance.now() + REPORT_INTERVAL_MS;
  let seed = first;
  while (seed < end && performance.now() < endMs) {
    const next = Math.min(end, seed + step);
    await campaign.round(seed, next).catch((error: unknown) => {
      if (step === 1) printCase(seed, servers.ports);
      throw error;
    });
    seed = next;
    if (performance.now() < reportMs) continue;
    reportMs += REPORT_INTERVAL_MS;
    console.log(`Seeds ${first}..${seed} passed.`);
  }
  console.table(Object.fromEntries(campaign.responses));
  console.table(Object.fromEntries(campaign.reached));
  console.log(`All ${seed - first} seeds ${first}..${seed} passed.`);
}

async function main(): Promise<void> {
  const [first = NaN, end = Infinity] = values.seeds.split('..').map(Number);
  const minutes = Number(values.minutes ?? (end === Infinity ? 1 : Infinity));
  if (values.help || !(first < end && minutes > 0)) {
    console.log(USAGE);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const servers = await Servers.start();
  await run(servers, first, end, minutes).finally(() => servers.close());
}

main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
});
