/** A log whose segments start small. */
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import type { Index } from '../core';
import { entry, hardState, LogMachine } from '../test-support/log-machine';
import type { Wal } from './wal';

const KIB = 1024;
const OPTIONS = { firstSegmentBytes: 16 * KIB, segmentBytes: 512 * KIB, catchUpBytes: 16 * KIB };

async function append(machine: LogMachine, wal: Wal, count: number, size: number) {
  for (let i = 0; i < count; i++)
    await machine.save(wal, [entry(wal.log.lastIndex() + 1, 1, size)], hardState(1, 0));
}

async function spareKib({ simulator, disk, process }: LogMachine) {
  await simulator.runFor(1_000);
  return (await simulator.runUntilSettled(disk.of(process).readFile('wal/spare')))!.length / KIB;
}

t.test('segments grow as they fill, and stay grown', async (t) => {
  for (const size of [3 * KIB, 100 * KIB]) {
    const machine = new LogMachine('grows', OPTIONS);
    const wal = await machine.open();
    const sizes = new Set<number>();
    for (let bytes = 0; bytes < 1024 * KIB; bytes += size) {
      sizes.add(await spareKib(machine));
      await append(machine, wal, 1, size);
    }
    t.same([...sizes], [16, 64, 256, 512]);
    t.equal((await machine.open()).log.lastIndex(), wal.log.lastIndex());
    t.equal(await spareKib(machine), 512);
  }
});

t.test('many short runs leave a small log', async (t) => {
  const machine = new LogMachine('short runs', OPTIONS);
  for (let index = 0; index < 50; index++)
    await append(machine, await machine.open({ durableAppliedIndex: index as Index }), 1, 40);
  t.equal(await spareKib(machine), 16);
  t.ok(machine.disk.usedBytes() < 100 * KIB);
});

t.test('segments stay small on a small disk', async (t) => {
  const machine = new LogMachine('small disk', OPTIONS);
  machine.disk.conditions.capacityBytes = 200 * KIB;
  await append(machine, await machine.open(), 12, 3 * KIB);
  t.equal(await spareKib(machine), 16);
});

t.test('a power cut during growth loses nothing, with or without the option', async (t) => {
  for (let seed = 0; seed < 30; seed++) {
    const random = new SeededRandom(`${seed}`);
    const machine = new LogMachine(`${seed}`, OPTIONS);
    let durable = 0;
    let wal = await machine.open();
    for (let round = 0; round < 4; round++) {
      const first = wal.log.lastIndex() + 1;
      for (let index = first; index < first + 3; index++) {
        const entries = [entry(index, 1, random.below(20 * KIB))];
        const onDurable = () => (durable = index);
        wal.save({ hardState: hardState(1, 0), entries, mustSync: true, onDurable });
        await machine.simulator.runFor(random.below(15));
      }
      machine.powerCut();
      wal = await machine.open(round === 3 ? { firstSegmentBytes: undefined } : {});
      t.ok(wal.log.lastIndex() >= durable, `seed ${seed}, entry ${durable}`);
    }
  }
});
