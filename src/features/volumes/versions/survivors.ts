// After a restore of the cluster, gives each app the version of the data that has survived on its node. The state may be older than
// that data. Until this has been checked, the nodes start none of the app's services and jobs (agent/volumes/versions/recorder.ts).

import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { serviceNameOfMember } from '../../../model/apps.ts';
import type { CommandBody } from '../../../model/command.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { awaitsVersionCheck } from '../../../model/volumes/inheritance.ts';
import type { VersionRecord } from '../../../model/volumes/version-schema.ts';
import { parseRecord, summarizeMember } from '../../../model/volumes/versions.ts';
import { readVersion } from '../../../protocol/agent/versions.ts';
import type { Archives } from '../../../protocol/api/archives.ts';
import { LeaderLoop, type Propose } from '../../../server/control/leader-loop.ts';
import type { Agents } from '../../../server/dispatcher/agents.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { volumeEpoch, type VolumeFacts } from '../control/copies.ts';
import { groupsIn } from '../control/groups.ts';
import { directoryIn } from '../control/states.ts';
import { membersOfVersion } from '../control/version-members.ts';
import { describeMember } from './describe.ts';
import { hasOtherProgram } from './differences.ts';
import { ensureFiles } from './entries.ts';
import { planVersion } from './restore-plan.ts';

interface Options extends VolumeFacts {
  readonly agents: Pick<Agents, 'call' | 'isConnected'>;
  readonly archives: () => Pick<Archives, 'ensure'>;
  readonly propose: Propose;
  readonly onError: (error: unknown) => void;
}

type Finding = Pick<Extract<CommandBody, { kind: 'volume.checkVersion' }>, 'changes' | 'problem' | 'waiting'>;

export class SurvivingVersions extends LeaderLoop {
  readonly #options: Options;

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, states } = this.#options;
    const isThere = ({ node, volumes }: VolumeGroup): boolean =>
      volumes.every(
        ({ metadata, status }) => directoryIn(states.current.get(node), metadata)?.epoch === status.epoch,
      );
    if (![...view.table('volume').values()].some((one) => awaitsVersionCheck(one, view))) return undefined;
    const due = groupsIn(view).filter(
      (group) => group.volumes.some((one) => awaitsVersionCheck(one, view)) && isThere(group),
    );
    return due.length === 0
      ? undefined
      : () => Promise.all(due.map((one) => this.attempt(() => this.#check(term, one))));
  }

  async #check(term: number, group: VolumeGroup): Promise<void> {
    const { view, agents, propose } = this.#options;
    const volumes = group.volumes.filter((one) => awaitsVersionCheck(one, view)).map(volumeEpoch);
    let record: VersionRecord | undefined;
    for (const volume of agents.isConnected(group.node) ? volumes : []) {
      const response = await agents.call(group.node, readVersion, { volume });
      if (response === undefined) return;
      record = parseRecord(response.text ?? '');
      if (record !== undefined) break;
    }
    const finding =
      record === undefined ? { changes: [], waiting: [] } : await this.#findingOf(group, record);
    const { result } = await propose(term, {
      kind: 'volume.checkVersion',
      fence: { term },
      volumes,
      ...finding,
    });
    if (result.kind === 'refused' && result.code !== 'STALE')
      throw new OrionError(result.code, result.message);
  }

  async #findingOf(group: VolumeGroup, record: VersionRecord): Promise<Finding> {
    const rows = rowsOf(this.#options.view);
    const members = membersOfVersion(group, rows);
    const waiting = members
      .filter((member) => {
        const recorded = record.members.find(({ name }) => name === serviceNameOfMember(member));
        return (
          recorded &&
          hasOtherProgram(summarizeMember(recorded), summarizeMember(describeMember(member, rows)))
        );
      })
      .map(serviceNameOfMember);
    try {
      const changes = planVersion(record, members, rows);
      await ensureFiles(this.#options.archives(), changes);
      return { changes, waiting };
    } catch (error) {
      if (!isOrionError(error, 'CONFLICT')) throw error;
      return { changes: [], waiting, problem: error.message };
    }
  }
}
