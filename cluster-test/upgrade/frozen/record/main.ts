/** `npm run freeze`: writes the archives that a release still lacks. It needs `etcdctl`. */
import { existsSync } from 'node:fs';
import { ALL_RELEASES } from '../../release';
import { archivePath } from '../archive';
import { FORMS } from '../forms';
import { isAtLeast } from '../forms/form';
import { freeze } from './freeze';

async function main(): Promise<void> {
  for (const release of ALL_RELEASES) {
    for (const form of FORMS.filter(({ since }) => isAtLeast(release, since))) {
      const name = `${release}-${form.name}`;
      if (existsSync(archivePath(name))) continue;
      console.log(`Freezing ${name}`);
      await freeze(release, form);
    }
  }
}

main().catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
