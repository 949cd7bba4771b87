// Bind mounts. Compose runs on the machine that has its file, but a manifest may run on any node. So a path next to the
// Compose file never goes without a comment, unless the app is certain to find it.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { limits } from '../../../../../lib/limits.ts';
import { decodeText } from '../../../../../lib/text-encoding.ts';
import { isWithin } from '../../../../../model/security/privileges.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import type { File } from './files.ts';

export interface Mount {
  readonly source?: string;
  readonly volume?: string;
  readonly target: string;
  readonly readOnly?: boolean;
  readonly shared?: true;
  readonly subPath?: string;
}

const engineSocket = /\/(?:docker|podman)\.sock$/;
const onEveryNode = /^\/(?:|etc|etc\/localtime|proc|sys|dev)$/;

/** `orion start` sends a small read-only file that no node has, unless `maySend` is false. */
export function hostMount(
  member: Member,
  app: App,
  field: Field,
  place: Pick<Mount, 'target' | 'readOnly'>,
  { maySend = true } = {},
): Mount | File {
  const { draft, placement } = member;
  const source = field.filePath();
  const mount = { source, ...place };
  const localNodes = app.cluster?.localNodes;
  if (engineSocket.test(source)) {
    draft.say(
      `${source} gives it control of its node, and needs the role admin. Podman's socket is /run/podman/podman.sock. Only orion may replace orion's containers.`,
      'mounts',
    );
    return mount;
  }
  const isBeside =
    !field.text().startsWith('/') ||
    (app.project.directory !== '/' && isWithin(source, [app.project.directory]));
  if (!isBeside) {
    if (place.readOnly === true && !onEveryNode.test(source)) {
      // Many Compose files mount /etc/timezone, which recent distributions lack.
      const urgency = source === '/etc/timezone' ? 'check' : 'note';
      draft.add(urgency, `${source} must exist on its node: orion creates no read-only source.`, 'mounts');
    }
    return mount;
  }
  const content = contentAt(source);
  if (localNodes?.kind === 'some') placement['labels'] = localNodes.labels;
  if (content === 'nothing' && place.readOnly === true) {
    draft.say(
      `${source} does not exist, and orion creates no read-only source: create it on the node.`,
      'mounts',
    );
  } else if (localNodes !== undefined && localNodes.kind !== 'none') {
    app.findings.say('It mounts paths next to its Compose file, so it runs on the node of this machine.');
  } else if (content !== 'files')
    draft.note(`${source} is a path on its node, which may be another machine.`, 'mounts');
  else if (localNodes === undefined) {
    draft.say(
      `${source} is not uploaded. Unless the app runs on this machine, copy it to the same path on its node first.`,
      'mounts',
    );
  } else {
    const data = maySend && place.readOnly === true ? smallTextAt(source, limits.settingBytesMax) : undefined;
    if (data === undefined)
      draft.todo(
        `${source} is on this machine, which is not a node. Copy it to the same path on the nodes first.`,
        'mounts',
      );
    else
      return storedFile(app, {
        title: `${member.title} ${place.target}`,
        path: place.target,
        data,
        isSecret: Buffer.byteLength(data) <= limits.secretBytesMax,
      });
  }
  return mount;
}

/** A file in the container with `data`. It is a secret if it `isSecret` and the cluster keeps secrets. */
export function storedFile(
  { cluster, stored, valueNames }: App,
  {
    title,
    path,
    data,
    isSecret,
  }: { readonly title: string; readonly path: string; readonly data: string; readonly isSecret: boolean },
): File {
  const kind = isSecret && cluster?.isSecure !== false ? 'secret' : 'setting';
  const name = valueNames.of(title);
  stored.set(name, { kind, name, data });
  return { [kind]: name, path };
}

/** A path that cannot be read may have files. */
function contentAt(path: string): 'nothing' | 'empty' | 'files' {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return 'nothing';
    return stats.isDirectory() && readdirSync(path).length === 0 ? 'empty' : 'files';
  } catch {
    return 'files';
  }
}

/** The content of a file that can be stored without any change: UTF-8, and not executable. */
export function smallTextAt(path: string, bytesMax: number): string | undefined {
  try {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > bytesMax || (stats.mode & 0o111) !== 0) return undefined;
    const decoded = decodeText(readFileSync(path));
    return decoded.kind === 'text' && decoded.mark === undefined ? decoded.text : undefined;
  } catch {
    return undefined;
  }
}
