/** The frozen directories and backups of `keelson etcd`. */
import t from 'tap';
import { ETCD } from './forms/etcd';
import { checkBackupsWithUsers, testForm } from './test-form';

t.setTimeout(20 * 60_000);

testForm(t, ETCD, checkBackupsWithUsers);
