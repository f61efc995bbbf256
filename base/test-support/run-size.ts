/** Whether tests run at full size (`npm run test:long`) or at the quick size of `npm test`. */

/** True under `npm run test:long`. */
export const isLongRun: boolean = process.env['KEELSON_TEST_LONG'] === '1';

/** The reason for skipping a test at the quick size. */
export const LONG_RUN_ONLY = 'only in a long run';
