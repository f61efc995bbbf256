/** Cron schedules. The build replaces this file with a bundle. */
export { Cron } from 'croner';
