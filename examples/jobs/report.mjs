// Prints the free space of the given directories, or of /. On an error it exits with status 1, and orion retries.

import { statfsSync } from 'node:fs';

const folders = process.argv.length > 2 ? process.argv.slice(2) : ['/'];
for (const folder of folders) {
  const { bavail, bsize } = statfsSync(folder);
  console.log(
    `${process.env.ORION_NODE_ID}: ${Math.round((bavail * bsize) / 2 ** 20)} MiB free in ${folder}`,
  );
}
