/** The key tree beside the selected object. */
import type { VNode } from 'preact';
import { objectHref } from '../../model/route';
import { Empty } from '../components/states';
import type { RouteProps } from '../data/use-route';
import { ObjectPanel } from './object-panel';
import { TreeLevel } from './tree';

/** The Objects view. A narrow window shows one of its two halves. */
export function ObjectsView({ route }: RouteProps): VNode {
  const hasSelection = route.resource !== '' && route.name !== '';
  return (
    <div class={`objects ${hasSelection ? 'has-selection' : ''}`}>
      <nav class="tree" aria-label="Keys">
        <TreeLevel route={route} />
      </nav>
      <section class="object">
        {hasSelection ? (
          <ObjectPanel key={objectHref(route)} route={route} />
        ) : (
          <Empty title="Select an object">
            See its YAML, history, owners and what blocks its deletion.
          </Empty>
        )}
      </section>
    </div>
  );
}
