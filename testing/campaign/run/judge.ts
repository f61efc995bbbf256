/** Decides whether the copies have survived a round: by keelson's findings and the user's check. */
import { delay, type Clock } from '../../../base/ports/clock';
import { STORE_FINDING_KINDS } from '../../../store/faults/contract';
import type { StoreCluster } from '../../cluster/cluster';

/** Why a run has failed. */
export interface Verdict {
  /** `check`, or the kind of a finding. */
  readonly kind: string;
  readonly message: string;
}

export interface JudgeOptions {
  readonly cluster: Pick<StoreCluster, 'findings'>;
  readonly copies: readonly string[];
  readonly allowFindings: readonly string[];
  /** Resolves with why the check failed, or undefined. */
  readonly check: (signal: AbortSignal) => Promise<string | undefined>;
  readonly settleMs: number;
  /** Whether a lease that has been silent for this long is still to expire. */
  readonly isLeaseLapsing: (sinceMs: number) => Promise<boolean>;
  /** Whether the copies have got on with what the load left them, since the last call. */
  readonly isCatchingUp: () => Promise<boolean>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const RETRY_MS = { first: 100, most: 1000 };
/** One call of the check may take this much longer than `settleMs`. */
const CHECK_EXTRA_MS = 60_000;
/** Copies that work off a backlog get up to this many times `settleMs`. */
const CATCH_UP_FACTOR = 4;

/**
 * The first finding about a copy. The API's other kinds are left out: copies that share work, and
 * retry under faults, look like the hot loops and fights of operators.
 */
export async function findMistake(options: JudgeOptions): Promise<Verdict | undefined> {
  const { cluster, copies, allowFindings } = options;
  const kinds: readonly string[] = STORE_FINDING_KINDS;
  const finding = (await cluster.findings()).find(
    (each) =>
      kinds.includes(each.kind) &&
      !allowFindings.includes(each.kind) &&
      clientsOf(each).some((client) => copies.includes(client)),
  );
  if (finding === undefined) return undefined;
  const { kind, message, evidence, remedy = '' } = finding;
  return { kind, message: [message, ...evidence.map((line) => `  ${line}`), remedy].join('\n') };
}

function clientsOf(
  finding: { readonly client: string } | { readonly clients: readonly { readonly user: string }[] },
): readonly string[] {
  return 'client' in finding ? [finding.client] : finding.clients.map(({ user }) => user);
}

/**
 * Repeats the check until it passes, since the copies may take a while to recover. A correct
 * program may also have a backlog, or have to wait for a lease that was abandoned during a fault.
 */
export async function judgeRound(options: JudgeOptions): Promise<Verdict | undefined> {
  const { clock, settleMs, signal } = options;
  const startMs = clock.monotonicMs();
  const limitMs = settleMs + CHECK_EXTRA_MS;
  let deadlineMs = startMs + settleMs;
  for (let attempt = 0; ; attempt++) {
    const limit = new AbortController();
    const cancel = clock.after(limitMs, () => limit.abort());
    const failure = await options.check(AbortSignal.any([signal, limit.signal])).finally(cancel);
    signal.throwIfAborted();
    const mistake = await findMistake(options);
    if (mistake !== undefined) return mistake;
    // A check that gives up at its signal may well return nothing.
    if (limit.signal.aborted) {
      return { kind: 'check', message: `It did not end within ${limitMs} ms.\n${failure ?? ''}` };
    }
    if (failure === undefined) return undefined;
    const nowMs = clock.monotonicMs();
    const isLate = nowMs > deadlineMs - settleMs / 3;
    const isBusy = (await options.isCatchingUp()) && nowMs - startMs < CATCH_UP_FACTOR * settleMs;
    if (settleMs > 0 && isLate && (isBusy || (await options.isLeaseLapsing(nowMs - startMs)))) {
      deadlineMs = nowMs + settleMs / 3;
    }
    if (nowMs >= deadlineMs && (attempt > 0 || settleMs === 0)) {
      return { kind: 'check', message: failure };
    }
    await delay(clock, Math.min(RETRY_MS.first * 2 ** attempt, RETRY_MS.most), signal);
  }
}
