// `x-orion.everyNode`: a service with one replica on each node, outside the placement and the private network of its app.

import { serviceExtensionOf } from '../extension.ts';
import { type App, imageNameOf, type Member } from './app.ts';
import { joinedTitle, namespaceKeys } from './members.ts';

/** Each reports on the machine that it runs on. */
const monitors =
  /^(?:alloy|beszel-agent|cadvisor|dozzle|glances|netdata|node[-_]exporter|promtail|telegraf|vector)$/;

const mountsOf = ({ service }: Member): string => JSON.stringify(service.get('volumes') ?? []);

const isMonitor = (member: Member): boolean =>
  monitors.test(imageNameOf(member)) &&
  /\/(?:docker|podman)\.sock"|"source":"\/(?:proc|sys)?"/.test(mountsOf(member));

/** It loses nothing outside its app: it is on the network of its node anyway, and has no volume. */
const isSelfContained = (member: Member): boolean =>
  member.service.get('network_mode')?.text() === 'host' && !mountsOf(member).includes('"type":"volume"');

export const isOnEveryNode = ({ draft }: Member): boolean => draft.get('everyNode') === true;

/** Call it before the other steps. Without the key, a service stays as the cluster has it. Throws INVALID. */
export function setEveryNode(member: Member, app: App): void {
  const { title, service, draft } = member;
  const field = service.get('x-orion');
  const written = serviceExtensionOf(field)?.everyNode;
  const known = app.storage.serviceNamed(draft.name);
  if (written !== true && known?.everyNode !== true && !isMonitor(member)) return;
  const partner = namespacePartnerOf(member, app);
  const isSuited = isMonitor(member) && partner === undefined;
  const isAdapted = app.adapts && isSuited && isSelfContained(member);
  if (!(written ?? (known === undefined ? isAdapted : known.everyNode === true))) {
    if (isSuited && written === undefined)
      draft.say(
        'It monitors only the node of its app. To run it on each node, give it `x-orion: { everyNode: true }`.',
      );
    return;
  }
  if (partner !== undefined)
    throw (field ?? service).error(
      `${title} shares a namespace with ${partner}, so it cannot run on every node: set everyNode: false`,
    );
  draft.set(
    'everyNode',
    true,
    `It runs on every node, outside the networks of its app. It and the other services reach each other as NAME.orion, such as ${draft.name}.orion, at declared ports.`,
  );
}

/** A volume is on one node, so a service on every node gets a directory of each in its place. */
export function directoryFor({ draft }: Member, { storage }: App, volume: string): string {
  const path = `/srv/${volume}`;
  const isNew = storage.serviceNamed(draft.name)?.mounts.every(({ source }) => source !== path) ?? true;
  draft.add(
    isNew && storage.volumeNamed(volume)?.hasData === true ? 'todo' : 'check',
    `On each node, the directory ${path} replaces the volume ${volume}. It starts empty, and has no copy.`,
    'mounts',
  );
  return path;
}

function namespacePartnerOf(member: Member, { project, members }: App): string | undefined {
  const joins = ({ service }: Member, { title }: Member): boolean =>
    Object.keys(namespaceKeys).some((key) => joinedTitle(project, service.get(key)?.text() ?? '') === title);
  return [...members.values()].find((other) => joins(member, other) || joins(other, member))?.title;
}
