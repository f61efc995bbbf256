/** Form controls whose state is a URL parameter. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { formatRoute, type Parameter } from '../../model/route';
import { updateRoute, type RouteProps } from '../data/use-route';

interface ControlProps extends RouteProps {
  readonly name: Parameter;
  readonly label: string;
}

interface FilterProps extends ControlProps {
  /** A parameter that a new text clears. */
  readonly resets?: Parameter;
  readonly placeholder?: string;
  readonly suggestions?: readonly string[] | undefined;
}

const TYPING_PAUSE_MS = 300;

/** A text field that applies when typing pauses. */
export function Filter(props: FilterProps): VNode {
  const { route, name, label, resets, placeholder, suggestions } = props;
  const applied = route[name];
  const [draft, setDraft] = useState(applied);
  useLayoutEffect(() => setDraft(applied), [applied]);
  useLayoutEffect(() => {
    if (draft === applied) return undefined;
    const changes = { [name]: draft, ...(resets && { [resets]: '' }) };
    const timer = setTimeout(() => updateRoute(changes), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [draft, applied]);
  return (
    <>
      <input
        type="text"
        name={name}
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={placeholder ?? label}
        list={`${name}-suggestions`}
        autocomplete="off"
        spellcheck={false}
        value={draft}
        onInput={(event) => setDraft(event.currentTarget.value)}
      />
      {suggestions && (
        <datalist id={`${name}-suggestions`}>
          {suggestions.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
    </>
  );
}

interface ToggleProps extends ControlProps {
  readonly hint: string;
  readonly shortcut?: string;
}

/** A checkbox. */
export function Toggle({ route, name, label, hint, shortcut }: ToggleProps): VNode {
  return (
    <label title={hint}>
      <input
        type="checkbox"
        aria-keyshortcuts={shortcut}
        checked={route[name] !== ''}
        onChange={(event) => updateRoute({ [name]: event.currentTarget.checked ? '1' : '' })}
      />
      {label}
    </label>
  );
}

/** Shows the fields that YAML and diffs omit by default. */
export function BookkeepingToggle({ route }: RouteProps): VNode {
  const hint = 'Show managedFields, resourceVersion and the last-applied annotation';
  return <Toggle route={route} name="bookkeeping" label="Bookkeeping" hint={hint} shortcut="b" />;
}

interface ChoiceProps extends ControlProps {
  readonly options: readonly (readonly [value: string, text: string])[];
}

/** A drop-down list. */
export function Choice({ route, name, label, options }: ChoiceProps): VNode {
  return (
    <select
      aria-label={label}
      value={route[name]}
      onChange={(event) => updateRoute({ [name]: event.currentTarget.value })}
    >
      {options.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface TabProps extends RouteProps {
  readonly tab: string;
  readonly shortcut: string;
  readonly children: ComponentChildren;
}

/** A link to a part of the current view. */
export function Tab({ route, tab, shortcut, children }: TabProps): VNode {
  return (
    <a
      href={formatRoute({ ...route, tab })}
      aria-current={route.tab === tab}
      aria-keyshortcuts={shortcut}
    >
      {children}
    </a>
  );
}
