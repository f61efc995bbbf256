/**
 * Leader election through a Lease object, as in Kubernetes controllers. The leader renews it; the
 * others take over after seeing no renewal for the whole duration, by their own clocks. A leader
 * that cannot renew in time steps down before that.
 */
import type { Found } from '../history/record';
import { LEASES, wordsOf } from './api-resources';
import { nowMs } from './notebook';
import { several, type Workload } from './workload';

const NAME = 'leader';
const DURATION_MS = 3_000;
/** Shorter than the duration, to allow for clock drift and request latency. */
const RENEW_DEADLINE_MS = 2_000;

/** Three candidates in one election. */
export const elections: Workload = ({ random, api, notebook }) =>
  several(3, (number) => {
    const client = api(`elector-${number}`, LEASES);
    const own = random.fork(client.client);
    let seen: { readonly text: string; readonly atMs: number } | undefined;
    const next = async (): Promise<void> => {
      const startMs = nowMs();
      const read = await client.get(NAME);
      if (read === undefined) return;
      const [found] = read;
      const [holder = '', transitions = '0'] = wordsOf(found?.[1] ?? '');
      if (seen === undefined || seen.text !== found?.[1]) {
        seen = { text: found?.[1] ?? '', atMs: nowMs() };
      }
      const isOwn = holder === client.client;
      const isOver = found === undefined || nowMs() - seen.atMs > DURATION_MS;
      // A leader occasionally stops renewing, to force an election.
      if (!isOwn && !isOver) return;
      if (isOwn && own.unit() < 0.02) await rest();
      const count = Number(transitions) + (isOwn ? 0 : 1);
      const text = `${client.client} ${count} ${microTime()}`;
      const { outcome } = await lead(found, text);
      if (outcome !== 'done') return;
      const term = { startMs: nowMs(), endMs: startMs + RENEW_DEADLINE_MS };
      const record = { kind: 'lead', client: client.client, ...term } as const;
      if (term.startMs < term.endMs) notebook.add({ ...record, election: NAME });
    };
    const rest = (): Promise<void> => new Promise((r) => setTimeout(r, 2 * DURATION_MS));
    const lead = (found: Found | undefined, text: string): ReturnType<typeof client.create> =>
      found === undefined ? client.create(NAME, text) : client.replace(found, text);
    return { pauseMs: 400, next };
  });

/** The current time in Kubernetes' MicroTime format. */
function microTime(): string {
  return new Date().toISOString().replace('Z', '000Z');
}
