/** What the check of a move reports. */
import { describeFailure } from '../../base/failure';

/** `fail` stops the move or the member, and `warn` differs from etcd or could not be checked. */
export interface Finding {
  readonly level: 'ok' | 'warn' | 'fail';
  readonly text: string;
}

/** The findings of `check`, and its error as the last of them, so that other checks still run. */
export async function findingsOf(
  check: () => Iterable<Finding> | AsyncIterable<Finding>,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  try {
    for await (const finding of check()) findings.push(finding);
  } catch (error) {
    findings.push({ level: 'fail', text: describeFailure(error) });
  }
  return findings;
}
