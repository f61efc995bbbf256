/**
 * The small HTTP server beside a replica: `/livez`, `/readyz`, `/healthz`, `/metrics`, `/version`.
 * It tells nothing secret; by default there is none, and `keelson up` has it listen
 * on loopback.
 */
import { healthAnswer, healthQuestion, type HealthPath } from '../../base/health';
import {
  startHttpListener,
  type HttpAnswer,
  type HttpListener,
  type ServerTls,
} from '../../base/node';
import type { ReplicaFigures } from '../../store/replica';
import { packageVersion } from '../../base/node/package-info';

interface Check {
  readonly name: string;
  readonly paths: readonly HealthPath[];
  readonly problem: (figures: ReplicaFigures) => string | undefined;
}

/** Nothing that a new start of the process would not mend is asked by `/livez`. */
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
    problem: ({ hasState }) => (hasState ? undefined : 'waiting for the initial snapshot'),
  },
];

/** What is shown of a replica. */
export interface ShownReplica {
  readonly figures: () => ReplicaFigures;
  readonly scrape: () => Promise<string>;
}

/** Starts it. */
export function startReplicaListener(
  address: string,
  replica: ShownReplica,
  tls?: ServerTls,
): Promise<HttpListener> {
  return startHttpListener(address, replicaPages(replica), tls);
}

/** The page at a path; undefined if there is none. */
export function replicaPages(
  replica: ShownReplica,
): (path: string, query: URLSearchParams) => Promise<HttpAnswer | undefined> {
  return async (path, query) => {
    if (path === '/metrics') {
      const contentType = 'text/plain; version=0.0.4; charset=utf-8';
      return { status: 200, contentType, body: await replica.scrape() };
    }
    if (path === '/version') {
      const body = `${JSON.stringify({ keelson: packageVersion() })}\n`;
      return { status: 200, contentType: 'application/json', body };
    }
    return health(path, query, replica.figures());
  };
}

function health(
  path: string,
  query: URLSearchParams,
  figures: ReplicaFigures,
): HttpAnswer | undefined {
  const question = healthQuestion(path, query);
  if (question === undefined) return undefined;
  const findings = CHECKS.filter(
    ({ name, paths }) => paths.includes(question.path) && (question.name ?? name) === name,
  ).map(({ name, problem }) => ({
    name,
    problem: question.excluded.has(name) ? undefined : problem(figures),
  }));
  const answer = healthAnswer(question, findings);
  if (answer === undefined) return undefined;
  return { status: answer.status, contentType: 'text/plain; charset=utf-8', body: answer.text };
}
