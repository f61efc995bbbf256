/** The rows of the change stream. */
import type { VNode } from 'preact';
import type { Change, SkippedLine } from '../../../apiserver/control/inspection/contract';
import {
  eventSummary,
  formatDateTime,
  formatTime,
  formatWriter,
  plural,
  qualifiedName,
} from '../../model/format';
import { objectHref } from '../../model/route';
import { ChangeBadge } from '../components/change-badge';
import { Diff } from '../components/code';
import { useKept } from '../data/use-kept';

interface ChangeRowProps {
  readonly change: Change;
  readonly showsBookkeeping: boolean;
}

/** A row starts collapsed if its diff is the whole object, or only an Event's counters. */
export function ChangeRow({ change, showsBookkeeping }: ChangeRowProps): VNode {
  const event = eventSummary(change);
  const writer = formatWriter(change);
  const href = objectHref(change, { tab: 'history', to: String(change.revision) });
  const [isOpen, setOpen] = useKept(href, change.type === 'MODIFIED' && event === undefined);
  return (
    <details class="change" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary data-row>
        <time title={formatDateTime(change.timeMs)}>{formatTime(change.timeMs) || '–'}</time>
        <ChangeBadge change={change} />
        <span class="subject">
          <bdi>{change.kind}</bdi> <a href={href}>{qualifiedName(change)}</a>
          {writer !== '' && <bdi class="muted"> by {writer}</bdi>}
          {event && (
            <span class="event">
              <bdi class={event.isWarning ? 'warn' : 'muted'}>{event.reason}</bdi>{' '}
              <bdi>{event.message}</bdi>
            </span>
          )}
        </span>
        <span class="muted revision">rev {change.revision}</span>
      </summary>
      {isOpen && change.tooLarge && (
        <p class="code note">
          Too large for this list. <a href={href}>See it in History.</a>
        </p>
      )}
      {isOpen && !change.tooLarge && (
        <Diff pair={change} showsBookkeeping={showsBookkeeping} isPreview />
      )}
    </details>
  );
}

/** Marks the place of missing changes. */
export function GapRow({ gap }: { gap: SkippedLine }): VNode {
  const what = gap.count === undefined ? 'changes' : plural(gap.count, 'change');
  const why =
    gap.reason === 'overflow'
      ? 'too many at once. Narrow the filters, or open the history of an object.'
      : 'the stream could not resume where it stopped.';
  return (
    <p class="notice warn">
      Skipped {what}: {why}
    </p>
  );
}
