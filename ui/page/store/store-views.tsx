/** The store's load, what fills it, and a key's history. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { StoreReport } from '../../../apiserver/control/inspection/contract';
import { formatRoute } from '../../model/route';
import { Empty } from '../components/states';
import { usePoll, useRequest } from '../data/use-live';
import { navigate, type RouteProps } from '../data/use-route';
import { Report } from './report';

/** `keelson top`. */
export function LoadView(): VNode {
  return (
    <div class="pane">
      <Report live={usePoll('store/load', {}, 2000)} />
    </div>
  );
}

/**
 * `keelson du`. A route with a separator asks for a scan. The view stays mounted behind others, and
 * keeps its results until the next press of Scan, so that neither a return nor Back scans again.
 */
export function SpaceView({ route }: RouteProps): VNode {
  const own = useRef({ prefix: '', separator: '' });
  if (route.view === 'space') own.current = route;
  const { prefix, separator } = own.current;
  const [{ run, results }, setScan] = useState({ run: 0, results: new Map<string, StoreReport>() });
  const isScanned = separator !== '';
  const live = useRequest(
    'store/usage',
    isScanned ? { prefix, separator } : undefined,
    run,
    results,
  );
  if (route.view !== 'space') return <></>;
  const scan = (fields: { prefix: string; separator: string }): void => {
    navigate({ ...route, prefix: fields.prefix, separator: fields.separator || '/' });
    setScan({ run: run + 1, results: new Map() });
  };
  return (
    <div class="pane">
      <Form fields={{ prefix, separator: separator || '/' }} action="Scan" onSubmit={scan} />
      {!isScanned && <Empty title="Not scanned yet">A scan reads every key with the prefix.</Empty>}
      {isScanned && <Report live={live} separator={separator} />}
    </div>
  );
}

/** Not polled, because the search for a deletion reads the revisions of all keys. */
export function KeysView({ route }: RouteProps): VNode {
  const { name: key, before } = route;
  const [run, setRun] = useState(0);
  const live = useRequest('store/history', key === '' ? undefined : { key, before }, run);
  const show = (fields: { key: string }): void => {
    navigate({ ...route, name: fields.key, before: '' });
    setRun(run + 1);
  };
  const older = live.value?.next && formatRoute({ ...route, before: String(live.value.next) });
  return (
    <div class="pane">
      <Form fields={{ key }} action="Show history" onSubmit={show} />
      {key === '' && <Empty title="Enter a key">It may be deleted. Write any byte as \xNN.</Empty>}
      {key !== '' && <Report live={live} limit={Infinity} />}
      <p class="list-end pager">
        {before !== '' && <a href={formatRoute({ ...route, before: '' })}>Newest revisions</a>}
        {older && <a href={older}>Older revisions</a>}
      </p>
    </div>
  );
}

function Form<Fields extends Record<string, string>>(props: {
  fields: Fields;
  action: string;
  onSubmit: (fields: Fields) => void;
}): VNode {
  const submit = (event: Event): void => {
    event.preventDefault();
    props.onSubmit(Object.fromEntries(new FormData(event.target as HTMLFormElement)) as Fields);
  };
  return (
    <form class="toolbar" onSubmit={submit} spellcheck={false}>
      {Object.entries(props.fields).map(([name, value]) => (
        <Field key={name} name={name} value={value} />
      ))}
      <button class="primary">{props.action}</button>
    </form>
  );
}

/** Follows the route without a new element, which would lose the focus. */
function Field({ name, value }: { name: string; value: string }): VNode {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (input.current !== null) input.current.value = value;
  }, [value]);
  return (
    <label>
      {name} <input type="text" name={name} ref={input} aria-keyshortcuts="/" />
    </label>
  );
}
