/** The sender of a request. */
import type { VNode } from 'preact';
import type { RequestSubject } from '../../../apiserver/control/inspection/contract';

/** The user, and the program from the user agent. */
export function Client({ subject: { user, userAgent } }: { subject: RequestSubject }): VNode {
  const [program] = userAgent.split(/[/ ]/);
  return (
    <span title={userAgent}>
      <bdi>{user || 'unauthenticated'}</bdi> <bdi class="muted">{program !== user && program}</bdi>
    </span>
  );
}
