/** Drives the Chromium on PATH. */
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';
import type { Test } from 'tap';
import { findProgram } from '../../../base/node/process/find-program';

const { PATH } = process.env;
const executablePath = findProgram('chromium', PATH) ?? findProgram('chromium-browser', PATH);

/** The reason to skip a browser test, or false. */
export const missingChromium = executablePath === undefined && 'not on PATH: chromium';

/**
 * Starts a headless browser that can reach only loopback, until the test ends. Every name below
 * `.test` resolves to it.
 */
export async function launchChromium(t: Test): Promise<Browser> {
  if (executablePath === undefined) throw new Error('chromium is not on PATH');
  const browser = await chromium.launch({
    executablePath,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-proxy-server',
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
  t.teardown(() => browser.close());
  return browser;
}

/** A tab, and its uncaught errors, CSP violations and requests to other origins. */
export interface WatchedPage {
  readonly page: Page;
  readonly problems: readonly string[];
}

/** Opens a link in a fresh profile. */
export async function openPage(browser: Browser, link: string): Promise<WatchedPage> {
  const page = await browser.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error.stack)));
  page.on('console', (message) => {
    if (/Content.Security.Policy/.test(message.text())) problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(link).origin) problems.push(request.url());
  });
  await page.goto(link);
  return { page, problems };
}

/** Follows a link within the page, such as `#/cluster`. */
export async function visit(page: Page, hash: string): Promise<void> {
  await page.goto(new URL(hash, page.url()).href);
}

/** Asserts that in windows of 840 and 960 px no cell overflows, or wraps in a narrow column. */
export async function hasReadableTables(t: Test, page: Page): Promise<void> {
  const size = page.viewportSize();
  for (const width of [840, 960]) {
    await page.setViewportSize({ width, height: 800 });
    const unreadable = await page.evaluate(`[...document.querySelectorAll('.stacks :is(th, td)')]
      .filter((cell) => {
        const text = document.createRange();
        text.selectNodeContents(cell);
        const isWrapped = text.getBoundingClientRect().height > 30;
        return cell.scrollWidth > cell.clientWidth || (isWrapped && cell.clientWidth < 110);
      })
      .map((cell) => cell.textContent)`);
    t.same(unreadable, [], `at ${width} px`);
  }
  if (size !== null) await page.setViewportSize(size);
}

/** Asserts that an element becomes visible. A failure logs the text of the page. */
export async function sees(t: Test, locator: Locator): Promise<void> {
  try {
    await locator.filter({ visible: true }).first().waitFor();
  } catch (cause) {
    const text = await locator.page().locator('body').innerText();
    t.comment(text.slice(0, 2000));
    throw cause;
  }
  t.pass(locator.toString());
}
