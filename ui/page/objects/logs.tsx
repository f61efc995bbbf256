/** The end of a container's log. */
import type { VNode } from 'preact';
import type { InspectedObject } from '../../../apiserver/control/inspection/contract';
import { hasStarted } from '../../model/pod-status';
import { Choice, Toggle } from '../components/controls';
import { Empty, LoadState } from '../components/states';
import { useHeld, type Hold } from '../data/use-hold';
import { usePoll } from '../data/use-live';
import type { RouteProps } from '../data/use-route';
import { PodFacts } from './status';

interface LogsProps extends RouteProps {
  readonly pod: InspectedObject;
}

const POLL_MS = 2000;
const CONTAINER_LISTS = ['containers', 'initContainers', 'ephemeralContainers'] as const;

function containersOf(pod: InspectedObject): readonly string[] {
  const spec = (pod['spec'] ?? {}) as Partial<Record<string, readonly { name: string }[]>>;
  return CONTAINER_LISTS.flatMap((list) => spec[list] ?? []).map(({ name }) => name);
}

/** The first container, unless the route names another of this Pod. */
function containerOf({ route, pod }: LogsProps): string {
  const names = containersOf(pod);
  return names.includes(route.container) ? route.container : (names[0] ?? '');
}

/** The toolbar's controls that select the container and its previous run. */
export function LogControls({ route, pod }: LogsProps): VNode {
  const options = containersOf(pod).map((name) => [name, name] as const);
  const shown = { ...route, container: containerOf({ route, pod }) };
  return (
    <>
      <Choice route={shown} name="container" label="Container" options={options} />
      <Toggle
        route={route}
        name="previous"
        label="Previous"
        hint="The run before the last restart"
      />
    </>
  );
}

export function Logs({ route, pod, hold }: LogsProps & { readonly hold: Hold }): VNode {
  const { namespace, name } = route;
  const container = containerOf({ route, pod });
  const query = { namespace, name, container, previous: route.previous !== '' };
  const live = useHeld(usePoll('log', query, POLL_MS), hold);
  const { text, isTruncated = false } = live.value ?? {};
  if (!text && !hasStarted(pod, container)) {
    return (
      <>
        <dl class="relations">
          <PodFacts pod={pod} />
        </dl>
        <Empty title="No output">The container has not started.</Empty>
      </>
    );
  }
  return (
    <>
      <LoadState live={live} />
      {text === '' && <Empty title="No output">The container has written nothing.</Empty>}
      {text && (
        <div class="code log">
          {isTruncated && <p class="note">Earlier output is left out; kubectl logs has it.</p>}
          <samp class="line">{text}</samp>
        </div>
      )}
    </>
  );
}
