/** Keyboard shortcuts. A control declares its key in `aria-keyshortcuts`, and rows `data-row`. */
import { Fragment, type VNode } from 'preact';

const SHORTCUTS = [
  ['1 – 8', 'Switch view'],
  ['/', 'Filter'],
  ['j, k', 'Next or previous row'],
  ['Enter', 'Open the row'],
  ['p', 'Pause or resume'],
  ['b', 'Show bookkeeping fields'],
  ['y, h, l', 'YAML or history of an object, or logs of a Pod'],
  ['r, w', 'Requests or watches'],
  ['Esc', 'Leave a filter'],
];

/** Whether the last key has opened a row of a table, which the next table then replaces. */
let hasOpenedRow = false;

/** Handles a key press anywhere on the page. */
export function onShortcut(event: KeyboardEvent): void {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const { key, target } = event;
  hasOpenedRow = key === 'Enter' && target instanceof HTMLElement && target.closest('tr') !== null;
  if (target instanceof HTMLElement && target.matches('input[type=text], select')) {
    if (key === 'Escape') target.blur();
    return;
  }
  if (key === 'Enter' && target instanceof HTMLTableRowElement) {
    target.querySelector<HTMLElement>('a, button')?.click();
    return;
  }
  if (key === 'j' || key === 'k') {
    const rows = visible('[data-row]');
    const index = rows.findIndex((row) => row.contains(document.activeElement));
    rows[index + (key === 'j' ? 1 : -1)]?.focus();
    return;
  }
  const [control] = visible(`[aria-keyshortcuts="${CSS.escape(key)}"]`);
  if (control === undefined) return;
  event.preventDefault();
  if (control.matches('input[type=text]')) control.focus();
  else control.click();
}

/** Moves the focus to the first row that can be opened, if it was lost with an opened row. */
export function restoreRowFocus(): void {
  if (hasOpenedRow && document.activeElement === document.body) {
    visible('[data-row]:has(a, button)')[0]?.focus();
  }
  hasOpenedRow = false;
}

function visible(selector: string): HTMLElement[] {
  const elements = [...document.querySelectorAll<HTMLElement>(selector)];
  return elements.filter((element) => element.offsetParent !== null);
}

/** A button that lists the shortcuts. */
export function ShortcutHelp(): VNode {
  return (
    <>
      <button popovertarget="shortcuts" aria-keyshortcuts="?" aria-label="Keyboard shortcuts">
        ?
      </button>
      <div id="shortcuts" popover="auto">
        <h2>Keyboard shortcuts</h2>
        <dl>
          {SHORTCUTS.map(([keys, action]) => (
            <Fragment key={keys}>
              <dt>
                <kbd>{keys}</kbd>
              </dt>
              <dd>{action}</dd>
            </Fragment>
          ))}
        </dl>
      </div>
    </>
  );
}
