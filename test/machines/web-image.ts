// An image that serves one text, and the files with which scenarios deploy it.

import { first } from './fleet.ts';
import { type Machine, quoted } from './machine.ts';

export const webImage = 'localhost/web:1';

/** Serves `$TEXT` at `$PORT`, in the image and on a machine alike. */
export const serve = `dir=$(busybox mktemp -d); echo "$TEXT" > $dir/index.html; exec busybox httpd -f -h $dir -p \${LISTEN:-}\${PORT:-8080}`;

export const importWebImage = (machine: Machine): Promise<string> =>
  machine.root(`cd "$(mktemp -d)"; mkdir bin; mkdir -m 1777 tmp; cp /bin/busybox bin; ln -s busybox bin/sh
    echo ${quoted(serve)} > serve
    tar -c . | podman import -q -c 'CMD ["/bin/sh", "/serve"]' -c 'STOPSIGNAL SIGKILL' - ${webImage}`);

export const manifestOf = (name: string, spec: object): object => ({
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name },
  spec,
});

/** Writes JSON, which is YAML too, below the user's home on the first machine. */
export const writeFile = (path: string, content: object): Promise<string> =>
  first.type(`mkdir -p "$(dirname ${path})"; printf %s ${quoted(JSON.stringify(content))} > ${path}`);
