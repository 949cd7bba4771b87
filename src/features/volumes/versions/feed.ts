// Sends each agent the descriptions of what runs on its volumes, whenever they change (describe.ts).
// Owns: the hashes of the descriptions that each session was sent last.

import { hash128 } from '../../../lib/hash.ts';
import { type AppMember, appNameOf } from '../../../model/apps.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { awaitsVersionCheck } from '../../../model/volumes/inheritance.ts';
import type { FeatureHost } from '../../../server/feature.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { RowChange, View } from '../../../server/state/view.ts';
import { groupsIn } from '../control/groups.ts';
import { membersAwaitingVersion } from '../control/version-members.ts';
import { describeGroup } from './describe.ts';

interface FeedHost extends Pick<FeatureHost, 'agents' | 'clock'> {
  readonly peer: { readonly view: View };
}

const epochOf = (row: RowChange['after']): string | undefined =>
  row?.kind === 'Volume'
    ? `${row.status.phase} ${row.status.epoch} ${row.status.versionCheckedIn}`
    : undefined;

export class VersionFeed {
  readonly #host: FeedHost;
  /** By node, and then by the uid of a volume. */
  readonly #sent = new Map<string, Map<string, string>>();
  /** The apps that may have changed since the last pass. Undefined while no pass is due. */
  #changed: Set<string> | 'all' | undefined;

  constructor(host: FeedHost) {
    this.#host = host;
  }

  /** Begins to follow the sessions of agents and the state. */
  listen(): void {
    const host = this.#host;
    host.agents.onSession({
      onStart: (node) => {
        const members = membersAwaitingVersion(host.peer.view);
        if (members.length > 0) host.agents.send(node, { type: 'versions.awaited', members });
        this.#sent.set(node, new Map());
        this.#schedule();
      },
      onChanges: (changes) => this.#onChanges(changes),
      onEnd: (node) => void this.#sent.delete(node),
    });
  }

  #onChanges(changes: readonly RowChange[]): void {
    const { view } = this.#host.peer;
    if (this.#sent.size === 0 || view.table('volume').size === 0) return;
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind === 'Service' || row?.kind === 'Job') this.#schedule(appNameOf(row));
      else if (row?.kind === 'Assignment') {
        const service = view.services.get(row.spec.service);
        if (service !== undefined) this.#schedule(appNameOf(service));
      } else if (epochOf(before) !== epochOf(after) || row?.kind === 'Setting') this.#schedule();
    }
  }

  /** Without `app`, for all groups. */
  #schedule(app?: string): void {
    if (this.#changed === undefined) this.#host.clock.soon(() => this.#send());
    const changed = this.#changed ?? new Set();
    this.#changed = app === undefined || changed === 'all' ? 'all' : changed.add(app);
  }

  #send(): void {
    const { peer, agents } = this.#host;
    const { view } = peer;
    const changed = this.#changed;
    this.#changed = undefined;
    const memberNamed = (name: string): AppMember | undefined =>
      view.services.get(name) ?? view.table('job').get(jobNameOf(name) ?? '');
    const isConcerned = ({ users }: VolumeGroup): boolean =>
      users
        .flatMap(({ metadata }) => memberNamed(metadata.name) ?? [])
        .some((member) => changed === 'all' || changed?.has(appNameOf(member)));
    for (const group of groupsIn(view).filter(isConcerned)) {
      const sent = this.#sent.get(group.node);
      // The restored state would overwrite the record that survivors.ts has yet to read.
      if (sent === undefined || group.volumes.some((one) => awaitsVersionCheck(one, view))) continue;
      const description = describeGroup(group, rowsOf(view));
      const hash = hash128(JSON.stringify(description));
      if (description.volumes.every(({ uid }) => sent.get(uid) === hash)) continue;
      if (agents.send(group.node, { type: 'versions.current', ...description }))
        for (const { uid } of description.volumes) sent.set(uid, hash);
    }
  }
}
