import { expect, test } from 'vitest';
import { dataDiskProblem } from '../../src/cli/install/data-disk.ts';
import { readMountTable } from '../../src/platform/fs/mount-table.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

test('a data directory that does not exist yet is judged by the file system that it will be on', async () => {
  const point = await tempDirectory();
  const mounts = readMountTable(`2 1 8:2 / ${point} rw,nosuid,noexec - ext4 /dev/sda2 rw`);
  expect(dataDiskProblem(`${point}/lib/orion`, mounts)).toContain(`${point} is mounted with noexec`);
  expect(dataDiskProblem('/proc/orion', mounts)).toContain('/proc has only 0');
});
