/** Go's regular expressions. The build replaces this file with a bundle. */
export { RE2JS, RE2JSSyntaxException, RE2Set } from 're2js';
