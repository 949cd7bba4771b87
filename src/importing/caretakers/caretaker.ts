// A *caretaker* is a container that updates or restarts other containers through the engine, such as Watchtower or autoheal. It cannot
// look after those of orion, so orion takes over its duty. Pure.

import type { Care } from '../../model/services/care.ts';
import { namesText } from '../../views/explain/loss.ts';
import { shortNameOf } from '../image-ports.ts';
import type { Caretaker, Described } from './described.ts';
import { watchtowerOf } from './watchtower.ts';

/** Undefined for any other container, and for one whose settings orion cannot follow. */
export function caretakerOf(container: Described): Caretaker | undefined {
  const { variables, mounts } = container;
  const host = variables['DOCKER_HOST'] ?? variables['DOCKER_SOCK'] ?? '';
  // A name without dots is that of a proxy for this engine's socket. Any other host is another machine.
  if (host.startsWith('tcp:') ? !/^tcp:\/\/[\w-]+(?::\d+)?\/?$/.test(host) : !mounts.some(isEngineSocket))
    return undefined;
  const image = shortNameOf(container.image);
  if (image === 'watchtower') return watchtowerOf(container);
  if (image === 'deunhealth') return healer(image, 'deunhealth.restart.on.unhealthy');
  if (image !== 'autoheal' && image !== 'docker-autoheal') return undefined;
  const label = variables['AUTOHEAL_CONTAINER_LABEL'] || 'autoheal';
  return healer('autoheal', label === 'all' ? undefined : label);
}

export const isEngineSocket = (path: string): boolean => /\/(?:docker|podman)\.sock$/.test(path);

export const declinesRestarts = ({ labels }: Described): boolean => /^false$/i.test(labels['autoheal'] ?? '');

/** Without `label`, it restarts every unhealthy container. */
const healer = (title: string, label: string | undefined): Caretaker => ({
  title,
  duty: 'restarts',
  careOf: (one) =>
    !declinesRestarts(one) && (label === undefined || one.labels[label] === 'true')
      ? { restarts: true }
      : undefined,
});

/** What all of them do for `container`. Of two update policies, an automatic one counts. */
export function careOf(caretakers: readonly Caretaker[], container: Described): Care {
  const all = caretakers.flatMap((one) => one.careOf(container) ?? []);
  const updates = all.flatMap(({ update }) => update ?? []);
  const update = updates.find(({ mode }) => mode === 'auto') ?? updates[0];
  return { ...(update && { update }), ...(all.some(({ restarts }) => restarts) && { restarts: true }) };
}

/** What orion does in its place, as a clause. `wards` are the apps or services, each with what it does for their containers. */
export function takeoverText({ duty }: Caretaker, wards: ReadonlyMap<string, readonly Care[]>): string {
  const named = (has: (care: Care) => boolean): string =>
    namesText([...wards].flatMap(([name, cares]) => (cares.some(has) ? name : [])));
  if (duty === 'restarts') {
    const names = named(({ restarts }) => restarts === true);
    return names === ''
      ? 'no container of orion needs it'
      : `orion restarts the unhealthy containers of ${names}`;
  }
  const names = named(({ update }) => update?.mode === 'auto');
  const schedule = [...wards.values()].flat().find(({ update }) => update?.schedule)?.update?.schedule;
  const when = schedule === undefined ? 'daily' : `at "${schedule}"`;
  return names === ''
    ? 'orion reports new images to its channels'
    : `orion updates ${names} ${when}, after a trial, and only reports an update if it cannot try it or keep the data`;
}
