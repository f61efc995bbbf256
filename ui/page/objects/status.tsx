/** What an object is doing, and why: a Pod's state, and the Events of any object. */
import type { VNode } from 'preact';
import type { InspectedObject, ObjectDetail } from '../../../apiserver/control/inspection/contract';
import { describeEvent, formatDateTime, plural } from '../../model/format';
import { podStatus, type State } from '../../model/pod-status';

/** Entries of the list of facts. */
export function PodFacts({ pod }: { pod: InspectedObject }): VNode {
  const { phase, reasons, containers } = podStatus(pod);
  return (
    <>
      <dt>Phase</dt>
      <dd>
        <StateLine state={phase} />
      </dd>
      {reasons.length > 0 && (
        <>
          <dt>Reason</dt>
          <dd>
            {reasons.map((state) => (
              <StateLine state={state} />
            ))}
          </dd>
        </>
      )}
      {containers.length > 0 && (
        <>
          <dt>Containers</dt>
          <dd>
            {containers.map((state) => (
              <StateLine name={state.name} state={state} />
            ))}
          </dd>
        </>
      )}
    </>
  );
}

function StateLine({ name, state }: { name?: string; state: State }): VNode {
  return (
    <p class="state">
      {name !== undefined && <strong>{name} </strong>}
      {state.label !== '' && <bdi class={`badge ${state.tone}`}>{state.label}</bdi>}{' '}
      <bdi>{state.message}</bdi>
    </p>
  );
}

/** An entry of the list of facts. Only a Pod says so if it has no Events. */
export function EventFacts({ detail }: { detail: ObjectDetail }): VNode | null {
  const { events, eventCount, resource } = detail;
  if (eventCount === 0 && resource !== 'pods') return null;
  return (
    <>
      <dt>Events</dt>
      <dd class="events">
        {eventCount === 0 && 'None'}
        {events.map(({ timeMs, event }) => {
          const { reason, message, isWarning } = describeEvent(event);
          return (
            <p class="state">
              <time>{formatDateTime(timeMs)}</time>{' '}
              <bdi class={`badge ${isWarning ? 'warn' : ''}`}>{reason}</bdi> <bdi>{message}</bdi>
            </p>
          );
        })}
        {eventCount > events.length && `and ${plural(eventCount - events.length, 'older Event')}`}
      </dd>
    </>
  );
}
