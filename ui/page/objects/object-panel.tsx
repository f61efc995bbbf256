/** One object: its state and relations, and its YAML, history or logs. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ObjectDetail } from '../../../apiserver/control/inspection/contract';
import { formatBytes } from '../../../base/encoding/format-bytes';
import { qualifiedName } from '../../model/format';
import { formatRoute } from '../../model/route';
import { Yaml } from '../components/code';
import { BookkeepingToggle, Tab } from '../components/controls';
import { PauseControl } from '../components/feed-pane';
import { LoadState } from '../components/states';
import { useHeld, useHold } from '../data/use-hold';
import { usePoll } from '../data/use-live';
import type { RouteProps } from '../data/use-route';
import { History } from './history';
import { LogControls, Logs } from './logs';
import { Relations } from './relations';
import { EventFacts, PodFacts } from './status';
import { useCanonicalRoute } from './use-canonical-route';

const POLL_MS = 2000;

/** Must be keyed by the object, so that the next Secret starts masked. */
export function ObjectPanel({ route }: RouteProps): VNode {
  const { resource, namespace, name } = route;
  const [reveal, setReveal] = useState(false);
  const hold = useHold(route.tab);
  const live = useHeld(usePoll('object', { resource, namespace, name, reveal }, POLL_MS), hold);
  useCanonicalRoute(route, live.value);
  const isAbsent = live.error?.code === 404;
  // A rejection, as for a resource that is no longer known, outdates the last value.
  const detail = live.error?.isTemporary === false ? undefined : live.value;
  const showsHistory = isAbsent || route.tab === 'history';
  const isPod = detail?.resource === 'pods';
  const logged = isPod && route.tab === 'logs' ? detail.object : undefined;
  const isSecret = resource === 'secrets';
  return (
    <>
      <Title route={route} last={live.value} detail={detail} isAbsent={isAbsent} />
      <div class="toolbar">
        {!isAbsent && <Tabs route={route} isPod={isPod} />}
        {logged ? <LogControls route={route} pod={logged} /> : <BookkeepingToggle route={route} />}
        {isSecret && (
          <button onClick={() => setReveal(!reveal)}>
            {reveal ? 'Mask values' : 'Reveal values'}
          </button>
        )}
        <PauseControl hold={hold} />
      </div>
      <div
        class="pane sections"
        ref={hold.pane}
        onScroll={showsHistory ? hold.onScroll : undefined}
      >
        {!isAbsent && <LoadState live={live} />}
        {detail && !logged && (
          <dl class="relations">
            {isPod && <PodFacts pod={detail.object} />}
            <EventFacts detail={detail} />
            <Relations detail={detail} />
          </dl>
        )}
        {logged && <Logs route={route} pod={logged} hold={hold} />}
        {showsHistory && <History route={route} reveal={reveal} hold={hold} />}
        {detail && !logged && !showsHistory && (
          <Yaml object={detail.object} showsBookkeeping={route.bookkeeping !== ''} />
        )}
      </div>
    </>
  );
}

/** The route's tab may be one that this object lacks. The panel then shows the YAML. */
function Tabs({ route, isPod }: RouteProps & { isPod: boolean }): VNode {
  const hasTab = route.tab === 'history' || (route.tab === 'logs' && isPod);
  const shown = hasTab ? route : { ...route, tab: '' };
  return (
    <nav class="tabs" aria-label="Object">
      <Tab route={shown} tab="" shortcut="y">
        YAML
      </Tab>
      <Tab route={shown} tab="history" shortcut="h">
        History
      </Tab>
      {isPod && (
        <Tab route={shown} tab="logs" shortcut="l">
          Logs
        </Tab>
      )}
    </nav>
  );
}

interface TitleProps extends RouteProps {
  readonly last: ObjectDetail | undefined;
  readonly detail: ObjectDetail | undefined;
  readonly isAbsent: boolean;
}

function Title({ route, last, detail, isAbsent }: TitleProps): VNode {
  return (
    <div class="object-title">
      <a class="narrow-only" href={formatRoute({ ...route, name: '' })}>
        ← All objects
      </a>
      <h2>
        <span class="muted">{last?.kind ?? route.resource}</span>{' '}
        <bdi>{qualifiedName(last ?? route)}</bdi>{' '}
        {detail?.deletionTimestamp && <span class="badge warn">terminating</span>}
      </h2>
      <p class="muted">
        {detail && `${detail.key} · rev ${detail.revision} · ${formatBytes(detail.bytes)}`}
        {isAbsent && 'This object does not exist now.'}
      </p>
    </div>
  );
}
