/** Whether tests run at full size (`npm run test:long`) or at the quick size of `npm test`. */

/** True under `npm run test:long`. */
export const isLongRun: boolean = process.env['KEELSON_TEST_LONG'] === '1';
