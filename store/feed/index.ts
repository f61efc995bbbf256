/** Serves watches for any store that can publish new events and read old ones in order. */
export { openLocalWatch } from './local-watch';
export { WatchFeed, type WatchFeedState } from './watch-feed';
