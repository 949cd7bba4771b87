// Level 6 gives a container without ports a network of its own, and makes isolation strict. Existing services keep the connections
// that the state shows, and no replica restarts (../apply/former-defaults.ts).

import { eventLimits } from '../../../lib/limits.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import { isPortless, onNodeNetwork } from '../../../model/network/client-source.ts';
import { placesNaming } from '../../../model/network/mentions.ts';
import { isClosed, isLeftOpen, isolationSetting, isStrictText } from '../../../model/network/segments.ts';
import { canShare } from '../../../model/network/shared-networks.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { recordEvent } from '../apply/event.ts';
import { markOneNetwork, withMark } from '../apply/former-defaults.ts';
import { markNodes } from '../apply/isolation.ts';
import { currentOf } from '../apply/revision.ts';
import type { Overlay } from '../overlay.ts';

export function migrateNetworks(overlay: Overlay): void {
  markNodes(overlay);
  keepNodeNetwork(overlay);
  const setting = overlay.get('setting', isolationSetting);
  if (isStrictText(setting?.spec.data)) return;
  // Before 0.5.0, an import stored neither `reachable` nor which networks are internal.
  for (const service of overlay.services().filter(isLeftOpen)) putReachable(overlay, service, 'networks');
  if (setting !== undefined) return;
  openNamed(overlay);
  // Also for an app with one network: a node shows only later whether it can load the rules.
  markOneNetwork(
    overlay,
    overlay.services().filter(({ spec }) => canShare(spec)),
    true,
  );
}

/** Replicas keep their workloads, whose level tells the agent the same. */
function keepNodeNetwork(overlay: Overlay): void {
  const kept = [...overlay.services(), ...overlay.jobs()].filter(({ spec }) => isPortless(spec));
  for (const service of overlay.services()) {
    for (const row of overlay.revisionsOf(service.metadata.name))
      if (isPortless(row.spec)) overlay.putRevision({ ...row, spec: onNodeNetwork(row.spec) });
  }
  for (const row of kept) {
    if (row.kind === 'Job')
      overlay.put('job', withMark({ ...row, spec: onNodeNetwork(row.spec) }, 'hostNetwork', true));
    else overlay.put('service', withMark({ ...row, spec: onNodeNetwork(row.spec) }, 'hostNetwork', true));
  }
  list(
    overlay,
    kept,
    'NetworkKept',
    (names) =>
      `these containers without ports stay on their node's network until their next change: ${names}; to keep that, write "container: { network: host }"`,
  );
}

function openNamed(overlay: Overlay): void {
  const clients = [...overlay.services(), ...overlay.jobs().map(asService)].map(({ spec }) => ({
    spec,
    placeOf: placesNaming(spec, (name) => overlay.get('setting', name)?.spec.data),
  }));
  const named = overlay
    .services()
    .filter(
      (target) =>
        isClosed(target.spec) &&
        clients.some(({ spec, placeOf }) => !sharesBridge(spec, target) && placeOf(target) !== undefined),
    );
  for (const service of named) putReachable(overlay, withMark(service, 'open', true), 'cluster');
  list(
    overlay,
    named,
    'ServicesOpened',
    (names) =>
      `isolation is now strict, and these services stay open to the cluster, since others name them: ${names}; to close one, give it "x-orion: { reachable: networks }"`,
  );
}

/** Also a container that has joined another one of the app. One on the node's network reaches every service. */
const sharesBridge = (client: Service['spec'], target: Service): boolean =>
  client.app === target.spec.app && client.runtime === 'container';

function putReachable(overlay: Overlay, service: Service, reachable: 'networks' | 'cluster'): void {
  overlay.put('service', { ...service, spec: { ...service.spec, reachable } });
  const row = currentOf(overlay, service);
  if (row !== undefined) overlay.putRevision({ ...row, spec: { ...row.spec, reachable } });
}

/** What the words around the names take of an event. */
const wordsCharsMax = 200;

/** One event, or several if the names do not fit. Each is about the first of its rows. */
function list(
  overlay: Overlay,
  rows: readonly (Service | Job)[],
  reason: string,
  messageOf: (names: string) => string,
): void {
  const namesOf = (some: typeof rows): string => some.map(({ metadata }) => metadata.name).join(', ');
  const batches: (Service | Job)[][] = [];
  for (const row of rows) {
    const last = batches.at(-1);
    if (last !== undefined && namesOf([...last, row]).length <= eventLimits.messageChars - wordsCharsMax)
      last.push(row);
    else batches.push([row]);
  }
  for (const [first, ...others] of batches) {
    if (first === undefined) continue;
    const { name, uid } = first.metadata;
    const message = messageOf(namesOf([first, ...others]));
    recordEvent(overlay, {
      regarding: { kind: first.kind, name, uid },
      type: 'Warning',
      reason,
      message,
      source: 'peer',
    });
  }
}
