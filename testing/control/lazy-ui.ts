/** An inspection page in a worker thread, where it keeps responding while the test is paused. */
import type { UiServer } from '../../runtime/client/ui/ui-server';
import type { UiTargets } from '../../runtime/client/ui/upstream';

type UiModule = typeof import('../../runtime/client/ui/ui-server');

/** Loads and starts on first use. */
export class LazyUi {
  #server: Promise<UiServer> | undefined;

  async link(targets: UiTargets): Promise<string> {
    const { startUiServer } = require('../../runtime/client/ui/ui-server') as UiModule;
    this.#server ??= startUiServer({ api: () => targets });
    return (await this.#server).link;
  }

  async close(): Promise<void> {
    // `link` has reported a failure to start.
    const server = await this.#server?.catch(() => undefined);
    await server?.close();
  }
}
