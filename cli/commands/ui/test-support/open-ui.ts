/** Runs `keelson ui`, and opens its link in Chromium. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Browser } from 'playwright-core';
import root, { type Test } from 'tap';
import { pageClient } from '../../../../testing/control/test-support';
import { KEELSON } from '../../../../cluster-test/launch/process-cluster';
import {
  launchChromium,
  openPage,
  sees,
  visit,
} from '../../../../cluster-test/end-to-end/browser/chromium';

let launched: Promise<Browser> | undefined;

/** The browser that all tests of a file share. */
export function browser(): Promise<Browser> {
  return (launched ??= launchChromium(root));
}

/** Rejects with the command's error output if it prints no link. */
export async function openUi(t: Test, ...flags: string[]) {
  const child = spawn(process.execPath, [KEELSON, 'ui', '--port', '0', ...flags]);
  const exited = once(child, 'exit');
  const errors = text(child.stderr);
  t.teardown(() => child.kill());
  const line = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (line.done === true) throw new Error(await errors);
  const link = flags.includes('--json')
    ? (JSON.parse(line.value) as { link: string }).link
    : line.value;
  const { page, problems } = await openPage(await browser(), link);
  return {
    page,
    routes: pageClient(link),
    shows: (selector: string, hasText: string | RegExp) =>
      sees(t, page.locator(selector, { hasText })),
    click: (name: string) => page.getByText(name, { exact: true }).first().click(),
    submit: async (view: string, field: string, value: string) => {
      await visit(page, `#/${view}`);
      await page.locator(`[name=${field}]`).fill(value);
      await page.keyboard.press('Enter');
    },
    stop: async () => {
      child.kill();
      t.same([await exited, problems], [[0, null], []], 'a clean exit, and no error in the page');
      await page.close();
    },
  };
}
