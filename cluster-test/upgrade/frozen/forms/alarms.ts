/** A member of `keelson etcd` with an alarm of its own, and two that an operator has raised. */
import { eventually } from '../../../launch/process-cluster';
import { readListing } from '../listing';
import { fill, writeLast } from '../writes';
import { withClient, type EtcdAlarm, type EtcdClient } from './etcd-client';
import { MEMBERS, withMembers, type Place } from './etcd-members';
import type { Form, Opening, Run } from './form';

const [MEMBER] = MEMBERS;

/** Less than the live keys, so the member raises its alarm and compacts nothing. */
const SMALL_QUOTA = '--quota-backend-bytes=1000';

/** Alarms that name no member, which tells them from the member's own in a list. */
const MANUAL: readonly EtcdAlarm[] = [
  { alarm: 'Nospace', memberID: '7' },
  { alarm: 'Corrupt', memberID: '7' },
];

/** The listing also has the alarms, and what a write gets under them. */
export const ALARMS: Form = {
  name: 'alarms',
  since: '0.10.0',
  endings: ['stopped', 'killed'],
  write,
  list,
};

async function write(run: Run): Promise<void> {
  await withMember(run, [], async (client) => {
    await fill(client, run.ending);
    await writeLast(client);
  });
  await withMember(run, [SMALL_QUOTA], async (client, kill) => {
    await eventually('the member is full', async () => (await client.alarms()).length > 0);
    for (const alarm of MANUAL) await client.setAlarm(alarm, true);
    if (run.ending === 'killed') await kill();
  });
}

/** With the usual quota, the member must clear its own alarm, and leave the others. */
async function list(opening: Opening): Promise<readonly unknown[]> {
  const raised = await withMember(opening, [SMALL_QUOTA], async (client) => {
    const rejection = await client
      .put('/new', '')
      .catch((error: unknown) => (error as Error).message);
    return { alarms: await alarmLines(client), rejection };
  });
  return withMember(opening, [], async (client) => {
    await eventually('its own alarm ends', async () => {
      return (await client.alarms()).length <= MANUAL.length;
    });
    const lastingAlarms = await alarmLines(client);
    for (const alarm of MANUAL) await client.setAlarm(alarm, false);
    const listing = await readListing(client);
    await client.put('/new', '');
    return [{ ...listing, ...raised, lastingAlarms }];
  });
}

async function alarmLines(client: EtcdClient): Promise<readonly string[]> {
  return (await client.alarms()).map(({ alarm, memberID }) => `${alarm} ${memberID}`).sort();
}

function withMember<T>(
  place: Place,
  flags: readonly string[],
  use: (client: EtcdClient, kill: () => Promise<unknown>) => Promise<T>,
): Promise<T> {
  return withMembers(
    place,
    [MEMBER],
    (_, programs) => {
      const kill = () => Promise.all(programs.map((program) => program.kill('SIGKILL')));
      return withClient(MEMBER, undefined, (client) => use(client, kill));
    },
    { flags, probe: '/health?exclude=NOSPACE&exclude=CORRUPT' },
  );
}
