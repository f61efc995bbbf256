/** Only a restored state that has never run gets a new log (R66). */
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import {
  readLogExtent,
  simpleConfState,
  type Index,
  type MemberId,
  type Term,
} from '../../../raft';
import { LOG_CLUSTER, LOG_MEMBER, LogMachine } from '../../../raft/test-support/log-machine';
import { noteLogOpened, openRecords } from '../records/member-records';
import { createDeferredLog, deferLog, isLogDeferred } from './deferred-log';

t.test('the log is created once, and only with the marker and a restored state', async (t) => {
  const { simulator, disk: device, process } = new LogMachine('deferred');
  const disk = device.of(process);
  const ids = { clusterId: LOG_CLUSTER, memberId: LOG_MEMBER };
  const options = {
    ...ids,
    disk,
    directory: 'wal',
    clock: process.clock,
    random: simulator.random,
    logger: nullLogger,
    segmentBytes: 16 * 1024,
  };
  const confState = simpleConfState([LOG_MEMBER as MemberId]);
  const lastIndexAfterStart = async (index: number): Promise<number | undefined> => {
    await createDeferredLog(options, { index: index as Index, term: 1 as Term, confState });
    return (await readLogExtent(options))?.lastIndex;
  };
  const check = async (): Promise<void> => {
    t.equal(await lastIndexAfterStart(1), undefined, 'without the marker');
    await deferLog(disk);
    t.equal(await lastIndexAfterStart(2), undefined, 'a state that has run');
    t.equal(await lastIndexAfterStart(1), 1);
    t.equal(await lastIndexAfterStart(1), 1, 'after a crash');
    await noteLogOpened(await openRecords({ disk }), { ...ids, name: 'a' }, '0000000000000001');
    t.notOk(await isLogDeferred(disk, 1));
  };
  await simulator.runUntilSettled(check());
});
