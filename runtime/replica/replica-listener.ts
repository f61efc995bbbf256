/**
 * The pages of the HTTP server beside a replica: health checks, `/metrics` and `/version`. It tells
 * nothing secret; by default there is none, and `keelson up` has it listen on loopback.
 */
import {
  healthAnswer,
  healthQuestion,
  type HealthFinding,
  type HealthPath,
  type HealthQuestion,
} from '../../base/health';
import { ONLY_GET, PLAIN_TEXT, type HttpAnswer, type WebPages } from '../../base/pages/pages';
import type { ReplicaFigures } from '../../store/replica';
import { packageVersion } from '../../base/node/package-info';
import {
  ETCD_CHECKS,
  ETCD_READINESS,
  etcdHealth,
  servingProblem,
  type CheckedReplica,
} from './etcd-health';

interface Check {
  readonly name: string;
  readonly paths: readonly HealthPath[];
  readonly problem: (figures: ReplicaFigures, replica: CheckedReplica) => string | undefined;
}

/** The health checks. `/livez` includes only those whose failure a restart would fix. */
const CHECKS: readonly Check[] = [
  { name: 'ping', paths: ['healthz', 'livez', 'readyz'], problem: () => undefined },
  {
    name: 'leader',
    paths: ['healthz', 'readyz'],
    problem: ({ hasLeader }) => (hasLeader ? undefined : 'no leader is known'),
  },
  {
    name: 'disk',
    paths: ['healthz', 'readyz'],
    problem: ({ disk }) => (disk === 'ok' ? undefined : `WAL disk state is ${disk}`),
  },
  {
    name: 'state',
    paths: ['healthz', 'readyz'],
    problem: ({ hasState }, replica) =>
      hasState ? servingProblem(replica) : 'waiting for the initial snapshot',
  },
];

export interface ShownReplica {
  readonly replica: CheckedReplica;
  readonly scrape: () => Promise<string>;
  /** `/readyz` also fails where etcd's does, such as on a learner. */
  readonly isEtcdMember?: boolean;
  /** Is told the result of each request for `/health`. */
  readonly onHealth?: (isHealthy: boolean) => void;
}

/** The page at a path; undefined if there is none. */
export function replicaPages(shown: ShownReplica): WebPages {
  const { replica, scrape } = shown;
  return async (path, query, method) => {
    if (path === '/metrics') {
      const contentType = 'text/plain; version=0.0.4; charset=utf-8';
      return { status: 200, contentType, body: await scrape(), isCompressible: true };
    }
    if (method !== 'GET') return isPage(path, query) ? ONLY_GET : undefined;
    if (path === '/version') {
      const body = `${JSON.stringify({ keelson: packageVersion() })}\n`;
      return { status: 200, contentType: 'application/json', body };
    }
    if (path !== '/health') return health(path, query, shown);
    const answer = await etcdHealth(replica, query);
    shown.onHealth?.(answer.status === 200);
    return answer;
  };
}

/** Tells without running a check. */
function isPage(path: string, query: URLSearchParams): boolean {
  if (path === '/version' || path === '/health' || ETCD_CHECKS.has(path)) return true;
  const question = healthQuestion(path, query);
  return question !== undefined && ownChecks(question).length > 0;
}

async function health(
  path: string,
  query: URLSearchParams,
  { replica, isEtcdMember = false }: ShownReplica,
): Promise<HttpAnswer | undefined> {
  const question = healthQuestion(path, query);
  if (question === undefined) return undefined;
  const etcdCheck = ETCD_CHECKS.get(path);
  const findings =
    etcdCheck === undefined
      ? ownFindings(question, replica)
      : [{ name: path, problem: await etcdCheck(replica) }];
  const isRoot = isEtcdMember && path === '/readyz';
  const more = (isRoot ? ETCD_READINESS : []).map(async (name) => ({
    name,
    problem: isExcluded(question, name)
      ? undefined
      : await ETCD_CHECKS.get(`${path}/${name}`)?.(replica),
  }));
  const answer = healthAnswer(question, [...findings, ...(await Promise.all(more))]);
  if (answer === undefined) return undefined;
  // etcd has no `/healthz`, which keeps Kubernetes' code.
  const status = answer.status === 500 && question.path !== 'healthz' ? 503 : answer.status;
  const body = status === 503 ? answer.text.replace(/^internal server error: /, '') : answer.text;
  return { status, contentType: PLAIN_TEXT, body };
}

function ownChecks(question: HealthQuestion): readonly Check[] {
  return CHECKS.filter(
    ({ name, paths }) => paths.includes(question.path) && (question.name ?? name) === name,
  );
}

function ownFindings(question: HealthQuestion, replica: CheckedReplica): readonly HealthFinding[] {
  const figures = replica.figures();
  return ownChecks(question).map(({ name, problem }) => ({
    name,
    problem: isExcluded(question, name) ? undefined : problem(figures, replica),
  }));
}

/** A probe excludes either of two checks, keelson's or etcd's, to stay ready without a leader. */
function isExcluded({ excluded }: HealthQuestion, name: string): boolean {
  const needLeader = ['leader', 'linearizable_read'];
  return (needLeader.includes(name) ? needLeader : [name]).some((each) => excluded.has(each));
}
