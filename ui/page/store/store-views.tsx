/** The store's load, what fills it, and a key's history. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { formatRoute } from '../../model/route';
import { Empty } from '../components/states';
import { usePoll, useRequest } from '../data/use-live';
import { updateRoute, type RouteProps } from '../data/use-route';
import { Report } from './report';

/** `keelson top`. */
export function LoadView(): VNode {
  return (
    <div class="pane">
      <Report live={usePoll('store/load', {}, 2000)} />
    </div>
  );
}

/** `keelson du`. It stays mounted behind other views, so that a return needs no new scan. */
export function SpaceView({ route }: RouteProps): VNode {
  const [{ run, ...query }, setScan] = useState({ run: 0, prefix: '', separator: '/' });
  const live = useRequest('store/usage', run > 0 ? query : undefined, run);
  const scan = (changes: object): void => setScan({ ...query, ...changes, run: run + 1 });
  if (route.view !== 'space') return <></>;
  return (
    <div class="pane">
      <Form fields={query} action="Scan" onSubmit={scan} />
      {run === 0 && <Empty title="Not scanned yet">A scan reads every key with the prefix.</Empty>}
      {run > 0 && <Report live={live} onPrefix={(prefix) => scan({ prefix })} />}
    </div>
  );
}

/** Not polled, because the search for a deletion reads the revisions of all keys. */
export function KeysView({ route }: RouteProps): VNode {
  const { name: key, before } = route;
  const [run, setRun] = useState(0);
  const live = useRequest('store/history', key === '' ? undefined : { key, before }, run);
  const show = (fields: { key: string }): void => {
    updateRoute({ name: fields.key, before: '' });
    setRun(run + 1);
  };
  const older = live.value?.next && formatRoute({ ...route, before: String(live.value.next) });
  return (
    <div class="pane">
      <Form fields={{ key }} action="Show history" onSubmit={show} />
      {key === '' && <Empty title="Enter a key">It may be deleted. Write any byte as \xNN.</Empty>}
      {key !== '' && <Report live={live} limit={Infinity} />}
      <p class="list-end">{older && <a href={older}>Older revisions</a>}</p>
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
        <label key={name + value}>
          {name} <input type="text" name={name} defaultValue={value} aria-keyshortcuts="/" />
        </label>
      ))}
      <button class="primary">{props.action}</button>
    </form>
  );
}
