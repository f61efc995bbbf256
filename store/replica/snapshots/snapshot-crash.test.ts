/** A crash at any step of receiving and installing a snapshot (R43, R44, R46). */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngineSet } from '../../engine';
import { hashOf, put, SnapshotMember, snapshotWorld } from '../../test-support/snapshot-member';

/** Counts the steps at which a process may end, and ends it at one of them. */
class Ends {
  steps = 0;
  at = Number.POSITIVE_INFINITY;
  end: () => void = () => undefined;

  readonly step = (): void => {
    this.steps += 1;
    if (this.steps === this.at) this.end();
  };
}

/** A member with an old state that receives and installs, and ends at step `at`. */
async function endAt(
  source: SnapshotMember,
  at: number,
  remains: (engines: MemoryEngineSet) => MemoryEngineSet,
): Promise<{ engines: MemoryEngineSet | undefined; isSwitched: boolean }> {
  const ends = new Ends();
  const engines = new MemoryEngineSet({ location: 'ends', onWrite: ends.step });
  engines.beforeChange = ends.step;
  const next: { engines: MemoryEngineSet | undefined } = { engines: undefined };
  const step = (): Promise<void> | void => {
    ends.step();
    if (next.engines !== undefined) return new Promise(() => undefined);
  };
  const member = await SnapshotMember.open(engines, {
    faults: step,
    tuning: { flushBytes: 5_000 },
  });
  await member.apply(put('old', 'state'));
  await member.state.current.compactSlice();
  let isSwitched = false;
  ends.steps = 0;
  ends.at = at;
  const ended = new Promise<void>((resolve) => {
    ends.end = () => {
      next.engines = remains(engines);
      resolve();
    };
  });
  const done = (async () => {
    const meta = await source.send(member, 5_000);
    await member.applier.install(meta);
    isSwitched = next.engines === undefined;
    await member.applier.installed();
  })();
  await Promise.race([done.catch(() => ended), ended]);
  return { engines: next.engines, isSwitched };
}

t.test('a crash at each step leaves the old state or the new one, whole (R43, R46)', (t) =>
  crashAtEachStep(t, Infinity),
);

t.test('so does a crash at each step of receiving files (S74, S75)', (t) => crashAtEachStep(t, 0));

async function crashAtEachStep(t: Test, filesBytesMin: number): Promise<void> {
  const { source } = await snapshotWorld('steps', 300, { tuning: { filesBytesMin } });
  const found = new Map<string, number>();
  const random = new SeededRandom('steps');
  const ways = [
    (engines: MemoryEngineSet) => engines.killed(),
    (engines: MemoryEngineSet) => engines.powerCut(random),
    (engines: MemoryEngineSet) => engines.powerCut(random),
  ];
  const whole = await hashOf(source);
  let steps = 0;
  for (const way of ways) {
    for (let step = 1; ; step++) {
      const { engines, isSwitched } = await endAt(source, step, way);
      if (engines === undefined) break;
      steps = step;
      engines.beforeChange = () => undefined;
      const after = await SnapshotMember.open(engines);
      t.equal(engines.count, 1, `one state is left after step ${step}`);
      const isNew = (await hashOf(after)) === whole;
      if (isSwitched) t.ok(isNew, `durable after the switch, at step ${step}`);
      if (!isNew) t.ok(after.state.current.applied().index <= 1, 'what was not synced may be gone');
      const named = after.state.installedSnapshot() !== undefined;
      if (named) t.ok(isNew, 'only the new one names its snapshot (R44)');
      t.equal(after.state.current.checks.received.isUnchecked, isNew && filesBytesMin === 0);
      const what = `${isNew ? 'new' : 'old'}${named ? ', named' : ''}`;
      found.set(what, (found.get(what) ?? 0) + 1);
      // It is never stuck: the next snapshot goes in, or the next entries do.
      if (!isNew) await after.install(await source.send(after));
      await after.apply(put('then', 'more'));
      t.equal(after.state.current.applied().index, source.state.current.applied().index + 1);
    }
  }
  t.ok(steps > 10, 'there are many steps', { steps });
  t.same([...found.keys()].sort(), ['new', 'new, named', 'old'], 'all of them were seen');
}
