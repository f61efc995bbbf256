/** An inspection page in a worker thread, where it keeps responding while the test is paused. */
import type { UiServer } from '../../ui/server/ui-server';
import type { UiTargets } from '../../ui/server/upstream';

type UiModule = typeof import('../../ui/server/ui-server');

/** Loads and starts on first use. */
export class LazyUi {
  #server: Promise<UiServer> | undefined;

  async link(targets: UiTargets): Promise<string> {
    const { startUiServer } = require('../../ui/server/ui-server') as UiModule;
    this.#server ??= startUiServer({ api: () => targets });
    return (await this.#server).link;
  }

  async close(): Promise<void> {
    // `link` has reported a failure to start.
    const server = await this.#server?.catch(() => undefined);
    await server?.close();
  }
}
