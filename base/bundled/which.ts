/** Searches of PATH. The build replaces this file with a bundle. */
export { sync as whichSync } from 'which';
