/**
 * Sends valid and broken pieces of every protocol to every kind of port. Each process must live,
 * log no fault, and serve another client. `npm run ports` plays other seeds.
 */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { Campaign } from './campaign';
import { Servers } from './servers/servers';

const SEEDS = isLongRun ? 30_000 : 500;
/** On a busy machine, more sequences end before the server has responded. */
const SEEDS_MAX = SEEDS + 10_000;
const SEEDS_PER_ROUND = 250;

t.setTimeout(0);

t.test('no bytes on a port end a process', { timeout: 0 }, async (t) => {
  const servers = await Servers.start();
  t.teardown(() => servers.close());
  const campaign = new Campaign(servers);
  for (let first = 0; first < SEEDS_MAX; first += SEEDS_PER_ROUND) {
    if (first >= SEEDS && campaign.missed.length === 0) break;
    await campaign.round(first, first + SEEDS_PER_ROUND);
  }
  for (const [what, count] of [...campaign.responses, ...campaign.reached]) {
    t.ok(count > 0, `${what}: ${count} sequences`);
  }
});
