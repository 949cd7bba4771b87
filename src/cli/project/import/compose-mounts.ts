// Converts the volumes, secrets and configs of a Compose service to directories and files on the nodes.

import { resolve } from 'node:path';
import { isRaw, type Raw } from '../../../model/documents/raw.ts';
import { nameFrom } from '../project.ts';
import type { ComposeProject, ComposeService } from './compose-file.ts';
import { type ServiceDraft, shown } from './draft.ts';

interface Volume {
  readonly source: string | undefined;
  readonly target: string;
  readonly readOnly: boolean;
}

interface Mounting {
  readonly draft: ServiceDraft;
  readonly service: ComposeService;
  /** Undefined: it runs in a container. */
  readonly directory: string | undefined;
}

export function setMounts({ draft, service, directory }: Mounting, project: ComposeProject): void {
  const { value, directory: home } = service;
  const volumes = (Array.isArray(value['volumes']) ? value['volumes'] : []).flatMap(
    (one) => volumeOf(one) ?? [],
  );
  if (directory !== undefined) {
    // Its files come with the source.
    for (const { source, target } of volumes) {
      if (source === undefined || !isNamed(source)) continue;
      draft.say(
        `It kept files in ${target} (volume ${source}): let it write to a directory on the node, such as ${placeOf(project, source)}.`,
      );
    }
    return;
  }
  const mounts = volumes.flatMap(({ source, target, readOnly }) => {
    if (source === undefined) {
      draft.say(
        `Its files in ${target} are lost with the container, unless the image has a VOLUME there: add a mount to keep them.`,
      );
      return [];
    }
    const place = isNamed(source) ? placeOf(project, source) : pathFrom(home, source);
    return [{ source: place, target, ...(readOnly && { readOnly }) }];
  });
  mounts.push(...given(value['secrets'], project.secrets, { draft, home, to: '/run/secrets/' }));
  mounts.push(...given(value['configs'], project.configs, { draft, home, to: '/' }));
  if (mounts.length === 0) return;
  draft.set('mounts', mounts);
  const named = volumes.filter(({ source }) => source !== undefined && isNamed(source));
  const places = [...new Set(named.map(({ source = '' }) => placeOf(project, source)))];
  if (places.length > 0) {
    const label = `data=${draft.name}`;
    draft.say(
      `The data stays on its node, in ${places.join(' and ')}: mkdir -p ${places.join(' ')}\nTo keep the service there: orion node label NODE ${label}, and placement: { labels: { data: ${draft.name} } }`,
      'mounts',
    );
  }
  if (mounts.length > places.length) {
    draft.say('Each node that may run it needs these files and directories.', 'mounts');
  }
}

const isNamed = (source: string): boolean => !/^[./~]/.test(source);

const placeOf = ({ name }: ComposeProject, volume: string): string =>
  `/srv/${nameFrom(name)}/${nameFrom(volume)}`;

const pathFrom = (home: string, path: string): string =>
  path.startsWith('~') ? resolve(process.env['HOME'] ?? '/', `.${path.slice(1)}`) : resolve(home, path);

/** `data:/var/lib/data:ro`, or the long form. */
function volumeOf(one: unknown): Volume | undefined {
  if (isRaw(one)) {
    const { type, source, target, read_only: readOnly } = one;
    if (typeof target !== 'string') return undefined;
    const isKept = type !== 'tmpfs' && typeof source === 'string';
    return { source: isKept ? source : undefined, target, readOnly: readOnly === true };
  }
  const [first = '', target, options = ''] = String(one).split(':');
  return target === undefined
    ? { source: undefined, target: first, readOnly: false }
    : { source: first, target, readOnly: options.split(',').includes('ro') };
}

/** Secrets and configs that are files: mounted as Compose does. */
function given(
  listed: unknown,
  known: Raw,
  { draft, home, to }: { readonly draft: ServiceDraft; readonly home: string; readonly to: string },
): readonly { readonly source: string; readonly target: string; readonly readOnly: true }[] {
  return (Array.isArray(listed) ? listed : []).flatMap((one: unknown) => {
    const { source, target } = isRaw(one) ? one : { source: one, target: undefined };
    const name = String(source);
    const definition = known[name];
    const file = isRaw(definition) ? definition['file'] : undefined;
    const place = typeof target === 'string' ? target : name;
    const at = place.startsWith('/') ? place : `${to}${place}`;
    const hint = `orion secret set ${nameFrom(name)} -f FILE, and files: [{ secret: ${nameFrom(name)}, path: ${at} }]`;
    if (typeof file !== 'string') {
      draft.say(`Left out: ${shown(one)}, which is not a file. In a secure cluster: ${hint}`);
      return [];
    }
    draft.say(`In a secure cluster, keep ${name} as a secret: ${hint}`, 'mounts');
    return [{ source: pathFrom(home, file), target: at, readOnly: true as const }];
  });
}
