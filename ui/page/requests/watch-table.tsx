/** Open watches and their lag. */
import type { VNode } from 'preact';
import type { WatchStatus } from '../../../apiserver/control/inspection/contract';
import { formatCount, formatTime, plural } from '../../model/format';
import { targetOf } from '../../model/request-log';
import { Empty } from '../components/states';
import { Client } from './client';

const ROWS_MAX = 300;

/** Shows the first of `watches`, and says how many it leaves out. */
export function WatchTable({ watches }: { watches: readonly WatchStatus[] }): VNode {
  if (watches.length === 0) {
    return <Empty title="No matching watches">Start a controller, or kubectl get --watch.</Empty>;
  }
  return (
    <div class="pane">
      <table class="stacks" aria-label="Watches">
        <thead>
          <tr>
            <th>Opened</th>
            <th>Lag</th>
            <th>Target</th>
            <th>Client</th>
            <th class="number">Asked RV</th>
            <th class="number">Last sent RV</th>
            <th class="number">Events</th>
          </tr>
        </thead>
        <tbody>
          {watches.slice(0, ROWS_MAX).map((watch) => (
            <WatchRow key={watch.id} watch={watch} />
          ))}
        </tbody>
      </table>
      {watches.length > ROWS_MAX && (
        <p class="list-end">Search to see the other {formatCount(watches.length - ROWS_MAX)}.</p>
      )}
    </div>
  );
}

function WatchRow({ watch }: { watch: WatchStatus }): VNode {
  const selectors = [watch.labelSelector, watch.fieldSelector].filter(Boolean).join(', ');
  return (
    <tr data-row tabIndex={-1}>
      <td>
        <time>{formatTime(watch.openedMs)}</time>
      </td>
      <td>
        {watch.caughtUp ? (
          <span class="badge good">caught up</span>
        ) : (
          <span class="badge warn">{plural(watch.lagRevisions, 'revision')} behind</span>
        )}{' '}
        {watch.faults.length > 0 && (
          <span class="badge" title={watch.faults.join(', ')}>
            fault
          </span>
        )}
      </td>
      <td class="target">
        <bdi>{targetOf(watch)}</bdi> <bdi class="muted">{selectors}</bdi>
      </td>
      <td class="wraps">
        <Client subject={watch} />
      </td>
      <td class="number" data-label="asked RV">
        {watch.resourceVersion || undefined}
      </td>
      <td class="number" data-label="last sent">
        {watch.lastSentResourceVersion || undefined}
      </td>
      <td class="number" data-label="events">
        {formatCount(watch.eventsSent)}
      </td>
    </tr>
  );
}
