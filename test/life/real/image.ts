// The app `notes` as an image: the program of ../app.ts in a shell. Its data is one file with lines such as `ran 2` and `row 7`.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { findProgram } from '../../agent/containers/engine.ts';
import { type Data, dataPath, type Version } from '../app.ts';

export const dataFile = 'notes';

const serve = `#!/bin/sh
version=$1 conduct=$2 data=/data/${dataFile}
trap exit TERM
last() { sed -n "s/^$1 //p" $data | tail -n 1; }
touch $data
[ -n "$(last created)" ] || echo created $(date +%s) >> $data
schema=$(last schema)
if [ "$(last ran)" != $version ]; then
  cp $data $data.new
  echo ran $version >> $data.new
  [ \${schema:-0} -gt $version ] || case $conduct in
    migrates) echo schema $version >> $data.new ;;
    damages | crashes) sed -i /^row/d $data.new ;;
  esac
  mv $data.new $data
fi
[ \${schema:-0} -le $version ] || { echo the data is too new; exit 1; }
[ $conduct != crashes ] || { echo the migration has failed; exit 1; }
echo "{\\"version\\": $version, \\"edit\\": \${EDIT:-0}, \\"created\\": $(last created)}" > /tmp/page
httpd -f -p 8080 -h /www & wait
`;

const files = {
  'bin/serve': serve,
  'bin/tick': `#!/bin/sh\necho tick 1 >> /data/${dataFile}\n`,
  'www/cgi-bin/page': '#!/bin/sh\necho; cat /tmp/page\n',
  'www/cgi-bin/write': `#!/bin/sh\necho; echo row $QUERY_STRING >> /data/${dataFile} && sync /data/${dataFile} && echo ok\n`,
};

/** The only layer of all versions, as a tar file. */
export function packLayer(directory: string): Buffer {
  for (const path of ['bin', 'tmp', 'www/cgi-bin']) fs.mkdirSync(join(directory, path), { recursive: true });
  fs.copyFileSync(present(findProgram('busybox'), 'busybox is installed'), join(directory, 'bin/busybox'));
  for (const name of ['cat', 'cp', 'date', 'httpd', 'mv', 'sed', 'sh', 'sync', 'tail', 'touch', 'wget'])
    fs.symlinkSync('busybox', join(directory, 'bin', name));
  for (const [path, text] of Object.entries(files))
    fs.writeFileSync(join(directory, path), text, { mode: 0o755 });
  return execFileSync('tar', ['-C', directory, '-c', '.'], { maxBuffer: 2 ** 26 });
}

export const configOf = ({ number, conduct }: Version): object => ({
  Env: ['PATH=/bin'],
  Cmd: ['serve', String(number), conduct],
  Volumes: { [dataPath]: {} },
});

export function parseData(text: string): Data {
  const all = (word: string): number[] =>
    [...text.matchAll(new RegExp(`^${word} (\\d+)$`, 'gm'))].map(([, number]) => Number(number));
  return {
    created: all('created')[0] ?? 0,
    rows: all('row'),
    ran: all('ran'),
    schema: all('schema').at(-1) ?? 0,
    ticks: all('tick').length,
  };
}
