// The image of all generated services: busybox, and a few scripts.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { packBusybox } from '../apps/engines.ts';

const scripts = {
  /** The program of a service. */
  'bin/serve': `trap 'exit 0' TERM ALRM
trap 'exit 3' USR2
httpd -p 0.0.0.0:80 -h /www
sleep 99999 & wait`,

  'www/cgi-bin/who': `echo
echo "$SERVICE $EDITION to $REMOTE_ADDR"`,

  /** Appends $1 to the files that the other arguments name. */
  'bin/note': `text=$1; shift
for file; do echo "$text" >> "$file"; done`,

  /** Prints what a program in the container finds, as lines of `ASPECT DETAIL=VALUE`. The arguments are names to connect to. */
  'bin/observe': `own=$(wget -qO- http://127.0.0.1/cgi-bin/who) || exit 1
echo "variables=\${own% to *}"
for name; do
  (reply=$(timeout 3 wget -qO- "http://$name/cgi-bin/who" 2> /dev/null); echo "connection $name=\${reply% to *}") &
done
echo "hostname=$(hostname)"
echo "zone=$(date -d @0 +%z)"
echo layer=$(cat /notes 2> /dev/null)
for path in /data /conf /app.ini /store /state; do
  [ ! -e $path ] || echo "mount $path="$(grep -rH . $path | sort)
done
echo addresses=$(ip -o -4 address | awk '$2 != "lo" { print $4 }')
echo gateway=$(ip route | awk '$1 == "default" { print $3 }')
wait`,
};

/** Returns the path of a tar file. */
export function packImage(directory: string): string {
  const [files, root] = [packBusybox(directory), join(directory, 'scripts')];
  for (const [path, text] of Object.entries(scripts)) {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  execFileSync('tar', ['-C', root, '-rf', files, ...Object.keys(scripts)]);
  return files;
}
