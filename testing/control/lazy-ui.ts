/** An inspection page in a worker thread, where it keeps responding while the test is paused. */
import type { UiServer } from '../../runtime/ui/ui-server';
import type { UiTargets } from '../../runtime/ui/upstream';

type UiModule = typeof import('../../runtime/ui/ui-server');

/** Loads and starts on first use. */
export class LazyUi {
  #server: Promise<UiServer> | undefined;

  async link(targets: UiTargets): Promise<string> {
    const { startUiServer } = require('../../runtime/ui/ui-server') as UiModule;
    this.#server ??= startUiServer(() => targets);
    return (await this.#server).link;
  }

  async close(): Promise<void> {
    // `link` has reported a failure to start.
    const server = await this.#server?.catch(() => undefined);
    await server?.close();
  }
}
