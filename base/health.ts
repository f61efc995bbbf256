/**
 * `/healthz`, `/livez`, `/readyz` and their individual checks, as Kubernetes serves them (K64).
 * Parses the request and formats the response; the caller runs the checks.
 */

/** The three probes: is it up, should it be restarted, should it get requests. */
export type HealthPath = 'healthz' | 'livez' | 'readyz';

/** A parsed health request. */
export interface HealthQuestion {
  readonly path: HealthPath;
  /** Set if the request names a single check. */
  readonly name: string | undefined;
  /** Checks that are skipped and count as passed. */
  readonly excluded: ReadonlySet<string>;
  readonly isVerbose: boolean;
}

/** The result of one check; `problem` is undefined if it passed. */
export interface HealthFinding {
  readonly name: string;
  readonly problem: string | undefined;
  /** The problem is listed, but fails only a request for this one check. */
  readonly isWarning?: boolean;
}

/** A plain-text health response. */
export interface HealthAnswer {
  readonly status: 200 | 500;
  readonly text: string;
}

/** Reads a request; undefined if its path is no health path. */
export function healthQuestion(path: string, query: URLSearchParams): HealthQuestion | undefined {
  const [, root = '', name, more] = path.split('/');
  if (!isHealthPath(root) || more !== undefined) return undefined;
  const excluded = new Set(name === undefined ? query.getAll('exclude') : []);
  return { path: root, name, excluded, isVerbose: query.has('verbose') };
}

/** Whether a URL is that of a health check or of the metrics, on a member or an API server. */
export function isProbePath(url: string): boolean {
  return /^\/(health|healthz|livez|readyz|metrics)([/?]|$)/.test(url);
}

/** Formats the results of the requested checks; undefined if a named check does not exist. */
export function healthAnswer(
  question: HealthQuestion,
  findings: readonly HealthFinding[],
): HealthAnswer | undefined {
  const failed = findings.find(
    ({ problem, isWarning = false }) =>
      problem !== undefined && (!isWarning || question.name !== undefined),
  );
  if (question.name !== undefined) {
    if (findings.length === 0) return undefined;
    if (failed === undefined) return { status: 200, text: 'ok' };
    return { status: 500, text: `internal server error: ${failed.problem}\n` };
  }
  if (failed === undefined && !question.isVerbose) return { status: 200, text: 'ok' };
  const lines = findings.map(({ name, problem, isWarning = false }) => {
    // The reason may name keys or addresses, and the endpoint is unauthenticated.
    if (problem !== undefined && isWarning)
      return `[!]${name} warning: see /${question.path}/${name}`;
    if (problem !== undefined) return `[-]${name} failed: reason withheld`;
    return question.excluded.has(name) ? `[+]${name} excluded: ok` : `[+]${name} ok`;
  });
  const verdict = `${question.path} check ${failed === undefined ? 'passed' : 'failed'}`;
  return {
    status: failed === undefined ? 200 : 500,
    text: `${[...lines, verdict].join('\n')}\n`,
  };
}

function isHealthPath(root: string): root is HealthPath {
  return root === 'healthz' || root === 'livez' || root === 'readyz';
}
