/** The sender of a request. */
import type { VNode } from 'preact';
import type { RequestSubject } from '../../../apiserver/control/inspection/contract';

/** The user, and the program from the user agent. */
export function Client({ subject: { user, userAgent } }: { subject: RequestSubject }): VNode {
  return (
    <span title={userAgent}>
      <bdi>{user || 'unauthenticated'}</bdi> <bdi class="muted">{userAgent.split(/[/ ]/)[0]}</bdi>
    </span>
  );
}
