/** An object's owners and dependents, and what blocks its deletion. */
import type { VNode } from 'preact';
import type { Dependent, ObjectDetail } from '../../../apiserver/control/inspection/contract';
import { formatCount } from '../../model/format';
import { objectHref } from '../../model/route';

/** Entries of the list of facts. */
export function Relations({ detail }: { detail: ObjectDetail }): VNode {
  const { owners, dependents, dependentCount, blockers, deletionTimestamp } = detail;
  const unlisted = dependentCount - dependents.length;
  return (
    <>
      <dt>Owners</dt>
      <dd>
        {owners.length === 0 && 'None'}
        {owners.map((owner) => (
          <p>
            <ObjectLink target={owner} />
            {owner.controller && <span class="badge">controller</span>}{' '}
            {owner.state !== 'exists' && <span class="badge warn">{owner.state}</span>}
          </p>
        ))}
      </dd>
      <dt>Dependents</dt>
      <dd>
        {dependentCount === 0 && 'None'}
        {dependents.map((target) => (
          <ObjectLink target={target} />
        ))}
        {unlisted > 0 && `and ${formatCount(unlisted)} more`}
      </dd>
      <dt>{deletionTimestamp === undefined ? 'Would block deletion' : 'Blocks deletion'}</dt>
      <dd>
        {blockers.length === 0 && 'Nothing'}
        {blockers.map(({ message, objects }) => (
          <p>
            {message}{' '}
            {objects.map((target) => (
              <ObjectLink target={target} />
            ))}
          </p>
        ))}
      </dd>
    </>
  );
}

function ObjectLink({ target }: { target: Dependent }): VNode {
  const text = `${target.kind}/${target.name}`;
  return (
    <bdi>
      {target.resource === '' ? text : <a href={objectHref(target)}>{text}</a>}
      {target.phase && <span class="muted"> {target.phase}</span>}
    </bdi>
  );
}
