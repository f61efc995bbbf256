/** What a long conversion or start tells its log and systemd. */
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { turnUntil } from '../../../base/test-support/wait';
import { loggedProgress } from '../../../backup/file/progress';
import { withExtendedTimeout } from './systemd';

t.test('the timeout is extended only while the process works', async (t) => {
  const directory = t.testdir({ 'systemd-notify': '#!/bin/sh\necho "$@" >> "$NOTIFY_SOCKET"\n' });
  chmodSync(join(directory, 'systemd-notify'), 0o755);
  const log = join(directory, 'messages');
  Object.assign(process.env, { PATH: directory, NOTIFY_SOCKET: log });
  const clock = new ManualClock();
  let cpuMs = 0;
  const work = async (): Promise<void> => {
    clock.advance(60_000);
    cpuMs += 1_000;
    clock.advance(5_000);
    await setImmediate();
  };
  await withExtendedTimeout(clock, work, () => cpuMs);
  cpuMs += 1_000;
  clock.advance(60_000);
  await turnUntil(() => !process.getActiveResourcesInfo().includes('ProcessWrap'));
  t.equal(existsSync(log) && readFileSync(log, 'utf8'), 'EXTEND_TIMEOUT_USEC=90000000\n');
});

t.test('a log gets progress every 5 s', (t) => {
  const clock = new ManualClock();
  const lines = new Array<string>();
  const onProgress = loggedProgress(clock, (line) => lines.push(line));
  for (let second = 0; second <= 12; second++) {
    onProgress('converting', second * 2 ** 20);
    clock.advance(1_000);
  }
  t.same(lines, ['converting: 5 MiB', 'converting: 10 MiB']);
  t.end();
});
