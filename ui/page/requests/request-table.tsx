/** Logged requests. A failure is explained below its row. */
import type { VNode } from 'preact';
import type { LoggedRequest } from '../../../apiserver/control/inspection/contract';
import type { Feed } from '../../model/feed';
import { formatLatency, formatTime } from '../../model/format';
import { FAILURE_LABELS, resourceOf, targetOf } from '../../model/request-log';
import { objectHref } from '../../model/route';
import { useKept } from '../data/use-kept';
import { Client } from './client';

/** A table of requests. Its columns have fixed widths, so that new rows do not shift them. */
export function RequestTable({ entries }: Pick<Feed<LoggedRequest>, 'entries'>): VNode {
  return (
    <table class="requests stacks" aria-label="Requests">
      <thead>
        <tr>
          <th class="time">Time</th>
          <th class="status">Status</th>
          <th class="verb">Verb</th>
          <th>Target</th>
          <th class="client">Client</th>
          <th class="number" title="The resourceVersion that the client asked for">
            Asked RV
          </th>
          <th class="source">Served by</th>
          <th class="number">Latency</th>
        </tr>
      </thead>
      {entries.map(({ key, item }) => (
        <RequestRows key={key} request={item} />
      ))}
    </table>
  );
}

function RequestRows({ request }: { request: LoggedRequest }): VNode {
  const [isOpen, setOpen] = useKept(`request ${request.id} ${request.timeMs}`, false);
  const { failure, reason, message, faults = [] } = request;
  const isRoutine = failure === 'other' && request.status < 500;
  const tone = failure === undefined ? '' : isRoutine ? 'warn' : 'bad';
  return (
    <tbody>
      <tr>
        <td>
          <button
            class="disclosure"
            data-row
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <time>{formatTime(request.timeMs)}</time>
          </button>
        </td>
        <td>
          <span class={`badge ${tone}`}>{request.status || 'reset'}</span>
        </td>
        <td>{request.verb}</td>
        <td class="target">
          <Target request={request} /> {faults.length > 0 && <span class="badge warn">fault</span>}
        </td>
        <td>
          <Client subject={request} />
        </td>
        <td class="number" data-label="asked RV">
          {request.resourceVersion}
        </td>
        <td data-label="from">{request.servedFrom}</td>
        <td class="number">{formatLatency(request.latencyMs)}</td>
      </tr>
      {(failure !== undefined || isOpen) && (
        <tr class="explanation">
          <td colSpan={2} />
          <td colSpan={6}>
            {failure && (
              <p>
                <strong class={tone}>
                  {failure === 'other' ? reason || 'Failed' : FAILURE_LABELS[failure]}:
                </strong>{' '}
                <bdi class="muted">{message}</bdi>
              </p>
            )}
            {isOpen && <Details request={request} />}
          </td>
        </tr>
      )}
    </tbody>
  );
}

function Target({ request }: { request: LoggedRequest }): VNode {
  if (request.name === '') return <bdi>{targetOf(request)}</bdi>;
  const object = { ...request, resource: resourceOf(request) };
  return <a href={objectHref(object, { tab: 'history' })}>{targetOf(request)}</a>;
}

function Details({ request }: { request: LoggedRequest }): VNode {
  const facts = Object.entries({
    Time: new Date(request.timeMs).toISOString(),
    Path: request.path,
    'User agent': request.userAgent,
    'Impersonated by': request.impersonator,
    Reason: request.reason,
    Faults: request.faults?.join(', '),
  });
  return <dl>{facts.map(([name, value]) => value && [<dt>{name}</dt>, <dd>{value}</dd>])}</dl>;
}
