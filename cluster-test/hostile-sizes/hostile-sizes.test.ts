/**
 * Grows one dimension of a valid request at a time, up to the body's limit. A server with a heap of
 * 512 MiB must respond, and keep serving another client. `KEELSON_SEEDS=7..8` repeats a case.
 */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { describe, drawCase } from './cases';
import { SmallServer } from './small-server';
import { loadSubjects } from './subjects';

const [FIRST = 0, END = isLongRun ? 300 : 15] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];

/** A server in memory keeps the history of the large objects that it has stored. */
const CASES_PER_SERVER = 50;

t.setTimeout(0);

for (let first = FIRST; first < END; first += CASES_PER_SERVER) {
  const end = Math.min(END, first + CASES_PER_SERVER);
  t.test(
    `the server responds to the hostile sizes of seeds ${first}..${end}`,
    { timeout: 0 },
    async (t) => {
      const server = await SmallServer.start();
      t.teardown(() => server.close());
      const subjects = await loadSubjects(server);
      for (let seed = first; seed < end; seed++) {
        const one = drawCase(subjects, seed);
        const name = `seed ${seed}, ${describe(one)}`;
        const code = await server.run(one).catch((cause: unknown) => {
          throw new Error(`${name}: ${String(cause)}`, { cause });
        });
        t.not(code, 404, `${name}: ${code}`);
      }
    },
  );
}
