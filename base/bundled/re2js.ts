/** Go's regular expressions. The build replaces this file with a bundle. */
export { RE2JS, RE2JSSyntaxException } from 're2js';
