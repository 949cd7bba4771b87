// Bind mounts. Compose runs on the machine that has its file, but a manifest may run on any node. So a path next to the
// Compose file always gets a comment.

import { limits } from '../../../lib/limits.ts';
import { utf8Bytes } from '../../../lib/utf8.ts';
import { isWithin } from '../../../model/security/privileges.ts';
import { showsPassword } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';

export interface Mount {
  readonly source?: string;
  readonly volume?: string;
  readonly target: string;
  readonly readOnly?: boolean;
  readonly shared?: true;
  readonly subPath?: string;
}

export interface File {
  readonly secret?: string;
  readonly setting?: string;
  readonly path: string;
}

const engineSocket = /\/(?:docker|podman)\.sock$/;
const onEveryNode = /^\/(?:|etc|etc\/localtime|proc|sys|dev)$/;

export type Place = Pick<Mount, 'target' | 'readOnly'>;

/** Whether `field` is a path in a commit or a pasted file, not on a node. */
export const isCommitPath = (field: Field): boolean =>
  field.place.origin.disk.kind !== 'directory' && !field.text().startsWith('/');

/** `orion start` sends a small read-only file that no node has, unless `maySend` is false. */
export function hostMount(
  member: Member,
  app: App,
  field: Field,
  place: Place,
  { maySend = true } = {},
): Mount | File {
  const { title, draft } = member;
  const { project, cluster } = app;
  const source = field.filePath();
  const isReadOnly = place.readOnly === true;
  if (engineSocket.test(source)) {
    draft.say(
      `${source} gives it control of its node, and needs the role admin. Podman's socket is /run/podman/podman.sock. Only orion may replace orion's containers.`,
      'mounts',
    );
  } else if (
    !field.text().startsWith('/') ||
    (project.directory !== '/' && isWithin(source, [project.directory]))
  ) {
    const isSent = maySend && isReadOnly && cluster?.localNodes.kind === 'none';
    const data = isSent ? project.disk.smallTextAt(source, limits.settingBytesMax) : undefined;
    if (data !== undefined) {
      const isSecret = utf8Bytes(data) <= limits.secretBytesMax;
      const file = storedFile(app, { title: `${title} ${place.target}`, path: place.target, data, isSecret });
      if (file.secret !== undefined) draft.say(`${source} is sent as a secret.`);
      else if (project.disk.isPrivate(source) || showsPassword(data)) {
        draft.todo(
          `${source} looks private, but would be sent as a setting, which everyone who can read the cluster sees. Copy it to the nodes instead, and mount it from a path outside the project.`,
        );
      } else draft.say(`${source} is sent as a setting, which is not encrypted.`);
      return file;
    }
    checkLocalPath(member, app, source, isReadOnly);
  } else if (isReadOnly && !onEveryNode.test(source)) {
    // Many Compose files mount /etc/timezone, which recent distributions lack.
    const urgency = source === '/etc/timezone' ? 'check' : 'note';
    draft.add(urgency, `${source} must exist on its node: orion creates no read-only source.`, 'mounts');
  }
  return { source, ...place };
}

/** For a path next to the Compose file: keeps the app on this machine, or says that the node needs it. */
function checkLocalPath(
  { draft, placement }: Member,
  { project, cluster, findings }: App,
  source: string,
  isReadOnly: boolean,
): void {
  const content = project.disk.contentAt(source);
  const localNodes = cluster?.localNodes;
  if (localNodes?.kind === 'some') placement['labels'] = localNodes.labels;
  if (content === 'nothing' && isReadOnly) {
    draft.say(
      `${source} does not exist, and orion creates no read-only source: create it on the node.`,
      'mounts',
    );
  } else if (localNodes !== undefined && localNodes.kind !== 'none') {
    findings.say('It mounts paths next to its Compose file, so it runs on the node of this machine.');
  } else if (content !== 'files' && !isReadOnly) {
    draft.note(`${source} is a path on its node, which may be another machine.`, 'mounts');
  } else if (cluster === undefined) {
    draft.say(
      `${source} is not uploaded. Unless the app runs on this machine, copy it to the same path on its node first.`,
      'mounts',
    );
  } else {
    // Only the first start of a writable mount would create an empty directory. Any other start fails without it.
    const urgency = isReadOnly || cluster.mountSources.has(source) ? 'check' : 'todo';
    draft.add(
      urgency,
      `${source} is on this machine, which is not a node. The nodes need a copy at the same path.`,
      'mounts',
    );
  }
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
