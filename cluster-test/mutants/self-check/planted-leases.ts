/** Breaches of the guarantees of leases and locks in real time, planted into a legal history. */
import { SCATTERED } from '../../fault-injection/history/places';
import type {
  HistoryRecord,
  LeaseRecord,
  SectionRecord,
} from '../../fault-injection/history/record';

type History = readonly HistoryRecord[];

/** The renewals of a history. Each is the last request of its lease. */
function renewalsOf(history: History): [LeaseRecord, LeaseRecord] {
  const [one, other] = history.filter(
    (record): record is LeaseRecord => record.kind === 'lease' && record.action === 'renew',
  );
  if (one === undefined || other === undefined) throw new Error('Cannot find two renewals');
  return [one, other];
}

/** Adds a renewal with this error, or the TTL 0, that reaches the leader well within the TTL. */
function failRenewal(error: string): (history: History) => History {
  return (history) => {
    const [renewal] = renewalsOf(history);
    const served = { ...renewal, term: 2, arrivedMs: renewal.endMs };
    const startMs = renewal.endMs + 100;
    const call = { startMs, arrivedMs: startMs + 1, endMs: startMs + 7_000 };
    const failed = { ...served, ...call, ttlMs: 0, error };
    return [...history.map((record) => (record === renewal ? served : record)), failed];
  };
}

/** Adds two sections that overlap. */
function overlap(first: {
  readonly isTold: boolean;
  readonly keptUntilMs: number;
  readonly call?: NonNullable<SectionRecord['call']>;
}): (history: History) => History {
  const section = { kind: 'section', error: '', lock: 'job', isShared: false, ...first } as const;
  return (history) => [
    ...history,
    { ...section, client: 'holder-1', startMs: 0, endMs: 900, fencingRevision: 5 },
    { ...section, client: 'holder-2', startMs: 500, endMs: 600, fencingRevision: 6 },
  ];
}

/** Breaches of the rules of `lease-check.ts` and `section-check.ts`. */
export const LEASE_BREACHES = [
  {
    name: 'a lease is lost although its renewal has arrived',
    rule: 'a renewal that arrives on time succeeds',
    plant: failRenewal(''),
  },
  {
    name: 'a renewal times out at a working leader',
    rule: 'a renewal that arrives on time succeeds',
    plant: failRenewal('STORE_TIMEOUT'),
  },
  {
    name: 'an abandoned lease stays',
    rule: 'a lease expires in time',
    plant: (history: History): History => {
      const [{ endMs, revision }] = renewalsOf(history);
      const pulse = { kind: 'pulse', client: 'pulse-1', error: '', term: 2 } as const;
      const pulses = Array.from({ length: 50 }, (_, i) => {
        const startMs = endMs + 200 * i;
        return { ...pulse, startMs, endMs: startMs + 1, revision: revision + 1 };
      });
      return [...history, ...pulses];
    },
  },
  {
    name: 'a key outlasts its lease',
    rule: 'the keys of a lease end with it',
    plant: (history: History): History => {
      const [first, later] = renewalsOf(history);
      const text = JSON.stringify(history)
        .replaceAll(`"${later.key}"`, `"${SCATTERED}1"`)
        .replaceAll(`"held ${later.leaseId}"`, `"${first.key} 1"`);
      return JSON.parse(text) as History;
    },
  },
  {
    name: 'a lock is lost in silence',
    rule: 'a lock has one holder, or the loser knows',
    plant: overlap({ isTold: false, keptUntilMs: 400 }),
  },
  {
    name: 'a lock in use is handed on',
    rule: 'a lock lasts while it is in use',
    plant: overlap({ isTold: true, keptUntilMs: 2_000 }),
  },
  {
    name: 'a call resolves although its lock was deleted',
    rule: 'a call rejects exactly if its lock was lost',
    plant: overlap({
      isTold: false,
      keptUntilMs: 2_000,
      call: { settledMs: 910, isRejected: false, deletion: 'acknowledged' },
    }),
  },
] as const;
