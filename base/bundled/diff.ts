/** Differences between texts. The build replaces this file with a bundle. */
export { structuredPatch } from 'diff/lib/patch/create.js';
