/** The controllers of Jobs and CronJobs. */
export { cronJobController } from './cron-job/controller';
export { jobController } from './job/controller';
export { jobTtlController } from './job-ttl';
