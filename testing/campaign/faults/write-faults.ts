/** Faults at a copy's writes: between the read and the write, at the response, and just after. */
import { AIMED } from '../schedule';
import { ALL_COPIES, type Traffic, type TrapAction } from '../traffic/traffic';
import { describeKind, type ExpectedKind } from '../traffic/write-kinds';
import { awaitWrites, drawKinds, restartCopies } from './moments';
import { drawMs, onEachSide, seconds, type CampaignFault, type Scene } from './scene';

/** Time for a program to act on a failure, as by a retry. */
const REACTION_MS = 500;
/** No further copy is killed after this time, since each kill may cost a takeover. */
const KILLING_MS = 6000;

async function holdWrites(scene: Scene, side: Traffic): Promise<boolean> {
  let hasActed = false;
  const kinds = (await drawKinds(scene, side, Infinity)).toSorted((a, b) => b.risk - a.risk);
  for (const kind of kinds.slice(0, 4)) {
    await using trap = await side.trap('hold', { client: ALL_COPIES, requests: kind, times: 1 });
    const write = await trap.caught(kind.patienceMs);
    if (write === undefined) continue;
    hasActed = true;
    const [other] = await awaitWrites(scene, side, {
      timeoutMs: Math.max(kind.patienceMs, 1500),
      fits: ({ client, key }) => client !== write.client && key === write.key,
    });
    const until = other === undefined ? 'without a rival write' : `until ${other.client} wrote it`;
    scene.say(`held ${write.client}'s ${write.operation} of ${write.key} ${until}`);
  }
  return hasActed;
}

/** Makes two writes of each kind meet an action. */
function failWrites(
  actionOf: (scene: Scene) => TrapAction,
  verb: string,
): (scene: Scene, side: Traffic) => Promise<boolean> {
  const failKind = async (scene: Scene, side: Traffic, kind: ExpectedKind): Promise<boolean> => {
    const selection = { client: ALL_COPIES, requests: kind, times: 1 };
    let fired = 0;
    // One at a time, or the second would hit the retry of the first.
    for (; fired < 2; fired++) {
      await using trap = await side.trap(actionOf(scene), selection);
      if (!(await scene.until(async () => (await trap.fired()) > 0, kind.patienceMs))) break;
      scene.say(`${verb} one ${describeKind(kind)}`);
      await scene.wait(REACTION_MS);
    }
    return fired > 0;
  };
  return async (scene, side) => {
    const kinds = await drawKinds(scene, side, 8);
    return (await Promise.all(kinds.map((kind) => failKind(scene, side, kind)))).includes(true);
  };
}

async function killAfterWrite(scene: Scene, side: Traffic): Promise<boolean> {
  let hasActed = false;
  const endMs = scene.clock.monotonicMs() + KILLING_MS;
  for (const kind of await drawKinds(scene, side, 4)) {
    if (hasActed && scene.clock.monotonicMs() > endMs) break;
    const selection = { client: ALL_COPIES, requests: kind, times: 1 };
    await using trap = await side.trap('commit-then-hold', selection);
    const write = await trap.caught(kind.patienceMs);
    if (write === undefined) continue;
    hasActed = true;
    scene.say(`killing ${write.client} right after its ${write.operation} of ${write.key}`);
    await restartCopies(scene, [write.client], { signal: 'SIGKILL', downMs: 200 });
  }
  return hasActed;
}

async function failRequests(scene: Scene, side: Traffic): Promise<boolean> {
  const forMs = drawMs(scene, 1500, 2500);
  await using trap = await side.trap('error', { client: ALL_COPIES });
  scene.say(`failing all requests of the copies for ${seconds(forMs)}`);
  await scene.wait(forMs);
  return (await trap.fired()) > 0;
}

export const WRITE_FAULTS: readonly CampaignFault[] = [
  {
    name: 'hold-writes',
    group: AIMED,
    comesFirst: true,
    summary: 'a write is held for a few seconds, or until another client has changed its key',
    run: onEachSide(holdWrites),
  },
  {
    name: 'lose-responses',
    group: AIMED,
    comesFirst: true,
    summary: 'writes take effect, but time out',
    run: onEachSide(failWrites(() => 'commit-then-timeout', 'lost the response of')),
  },
  {
    name: 'fail-writes',
    group: AIMED,
    summary: 'writes fail or time out, and have no effect',
    run: onEachSide(failWrites(({ random }) => random.pick(['error', 'timeout']), 'failed')),
  },
  {
    name: 'kill-after-write',
    group: AIMED,
    summary: 'a copy is killed between one write and its next step',
    run: onEachSide(killAfterWrite),
  },
  {
    name: 'fail-requests',
    group: AIMED,
    summary: 'all requests fail at once, for two seconds',
    run: onEachSide(failRequests),
  },
];
