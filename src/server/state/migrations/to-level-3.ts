// Level 3 (release 0.3.0): services stay with their data, tokens name their machine, and host mounts need privileges.

import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { machineLabel } from '../../../model/security/machine-tokens.ts';
import { isAdminSetting } from '../../../model/security/privileges.ts';
import { dataMountsOf } from '../../../model/services/binding.ts';
import { assumedData, bind, byClaim, hasStarted, putBindings } from '../apply/binding.ts';
import { annotated, inheritMounts } from '../apply/privileges.ts';
import type { Overlay } from '../overlay.ts';

export function migrateToLevel3(overlay: Overlay): void {
  bindToData(overlay);
  labelMachineTokens(overlay);
  inheritPrivileges(overlay);
}

/** Binds services where they run, and jobs where they last succeeded. */
function bindToData(overlay: Overlay): void {
  for (const { metadata } of overlay.services()) {
    for (const replica of overlay.assignmentsOfService(metadata.name).toSorted(byClaim)) {
      const { mounts, image } = replica.spec.workload;
      if ((mounts ?? image) === undefined) continue;
      const data = assumedData(replica);
      if (data.mounts.length > 0) bind(overlay, replica, data, hasStarted(replica));
      // Reset the sequence, so that apply accepts the report that the agent repeats in its next session, with
      // its data.
      overlay.put('assignment', { ...replica, status: { ...replica.status, sequence: 0 } });
    }
  }
  for (const { metadata, spec } of overlay.jobs()) {
    const mounts = dataMountsOf(spec);
    if (mounts.length === 0) continue;
    const attempts = overlay.runsOf(metadata.name).flatMap(({ status }) => status.history);
    const nodes = new Map(
      attempts.filter(({ state }) => state === 'succeeded').map((one) => [one.task, one.node]),
    );
    const bindings = [...nodes].map(([index, node]) => ({ index, node, mounts, imageVolumes: [] }));
    putBindings(overlay, serviceNameOf(metadata.name), bindings);
  }
}

/** Earlier levels did not record the machine of a token. */
function labelMachineTokens(overlay: Overlay): void {
  const peers = overlay.security
    .credentials()
    .flatMap(({ role, name }) => (role === 'peer' ? [name] : []))
    .toSorted((a, b) => b.length - a.length); // root-pi-1 belongs to pi-1, not to 1
  for (const token of overlay.tokens()) {
    const { metadata, spec } = token;
    // A machine creates its token with that token's name as the actor. If the audit record has expired, the
    // name alone decides.
    const creator = overlay.operationAt(Number(metadata.resourceVersion))?.actor ?? metadata.name;
    if (spec.role !== 'admin' || spec.expiresAt !== undefined || creator !== metadata.name) continue;
    const machine = peers.find((peer) => isNamedAfter(metadata.name, peer));
    if (machine === undefined) continue;
    overlay.put('token', { ...token, metadata: { ...metadata, labels: { [machineLabel]: machine } } });
  }
}

/** Machines named their tokens USER-MACHINE, cut to 58 characters, plus four hex digits if that name was taken. */
function isNamedAfter(token: string, machine: string): boolean {
  const parts = token.split('-');
  const users = parts.slice(1).map((_, count) => parts.slice(0, count + 1).join('-'));
  return users.some((user) => {
    const name = `${user}-${machine}`.slice(0, 58);
    return token === name.replace(/-$/, '') || token.replace(/-[0-9a-f]{4}$/, '') === name;
  });
}

/** In a secure cluster, developers keep the access that they had. */
function inheritPrivileges(overlay: Overlay): void {
  if (overlay.security.cluster?.mode !== 'locked') return;
  inheritMounts(overlay, ['/']);
  for (const setting of overlay.settings()) {
    if (!isAdminSetting(setting.metadata.name, undefined)) continue;
    overlay.put('setting', {
      ...setting,
      metadata: annotated(setting.metadata, { at: overlay.time, mounts: [] }),
    });
  }
}
