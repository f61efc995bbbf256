/**
 * Goal: what any release stored opens, whole, with the current code.
 * Method: each archive in `data/` has directories and backups that a release wrote, and the listing
 * that the same release read from them. Every member must give that listing, and take a write.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { freePorts } from '../../../base/test-support/free-ports';
import { ALL_RELEASES } from '../release';
import { unpack } from './archive';
import { listBackup } from './forms/etcd';
import { isAtLeast, type Form, type Opening } from './forms/form';

/** Further checks of a directory that has been listed. */
export type Check = (t: Test, opening: Opening) => Promise<void> | void;

/** The listing that the release has recorded in `folder`. */
export function recordedListing(folder: string): unknown {
  return JSON.parse(readFileSync(join(folder, 'listing.json'), 'utf8'));
}

/** The files in a directory's `backups`. */
export function backupsIn(folder: string): readonly string[] {
  const backups = join(folder, 'backups');
  return existsSync(backups) ? readdirSync(backups).map((name) => join(backups, name)) : [];
}

/** Compares each member's listing with the recorded one. */
export function expectListing(t: Test, listings: readonly unknown[], recorded: unknown): void {
  t.ok(listings.length > 0, 'a member responds');
  for (const listing of listings)
    t.strictSame(listing, recorded, 'the listing is the recorded one');
}

/** Restores each backup as a member of `keelson etcd`, whose API also shows the users. */
export async function checkBackupsWithUsers(t: Test, opening: Opening): Promise<void> {
  const { build, folder, ending } = opening;
  const backups = backupsIn(folder);
  t.equal(backups.length, ending === 'stopped' ? 2 : 0, 'the backups are there');
  for (const [index, file] of backups.entries()) {
    const [hosts = '', peerUrl = ''] = (await freePorts(2)).map((at) => `http://127.0.0.1:${at}`);
    const target = { build, folder: join(folder, `restored-${index}`) };
    const listings = await listBackup(file, target, { name: 'restored', hosts, peerUrl });
    expectListing(t, listings, recordedListing(folder));
  }
}

/** Adds a test to `root` for each of the releases that has the form. */
export function testForm(root: Test, form: Form, check: Check, releases = ALL_RELEASES): void {
  for (const release of releases.filter((each) => isAtLeast(each, form.since))) {
    void root.test(`what ${form.name} of ${release} stored opens whole`, async (t) => {
      const archive = mkdtempSync(join(tmpdir(), 'keelson-frozen-'));
      t.teardown(() => rmSync(archive, { recursive: true, force: true }));
      await unpack(`${release}-${form.name}`, archive);
      for (const ending of form.endings) {
        await t.test(ending, async (t) => {
          const opening = { release, ending, build: packageRoot(), folder: join(archive, ending) };
          expectListing(t, await form.list(opening), recordedListing(opening.folder));
          await check(t, opening);
        });
      }
    });
  }
}
