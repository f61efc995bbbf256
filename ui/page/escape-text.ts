/** Names and messages come from the cluster's users, so no text on the page may reorder itself. */
import { options } from 'preact';
import { escapeBidiControls } from '../model/format';

/** Escapes bidirectional controls in every text node and tooltip that is rendered from now on. */
export function escapeAllText(): void {
  const next = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    // Preact keeps the text of a text node in `props`.
    const node = vnode as { props: string | number | { title?: unknown } };
    if (typeof node.props === 'string') {
      node.props = escapeBidiControls(node.props);
    } else if (typeof node.props === 'object' && typeof node.props.title === 'string') {
      node.props.title = escapeBidiControls(node.props.title);
    }
    next?.(vnode);
  };
}
