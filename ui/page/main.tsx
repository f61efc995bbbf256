/** The entry point of the inspection page. */
import { render } from 'preact';
import { App } from './app';
import { trackPlaces } from './data/place';
import { adoptToken } from './data/token';
import { escapeAllText } from './escape-text';
import { onShortcut } from './shortcuts';

escapeAllText();
adoptToken();
addEventListener('hashchange', adoptToken);
trackPlaces();
addEventListener('keydown', onShortcut);
render(<App />, document.getElementById('app') as HTMLElement);
