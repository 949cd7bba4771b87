// Turns a request into the spec of an upgrade, or refuses it before any machine is touched.

import { OrionError } from '../../lib/errors.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import type { ReleaseInfo } from '../../model/release.ts';
import type { ArchiveName } from '../../protocol/api/archives.ts';
import { type Fleet, machineProblem, peerOf, quorumProblem } from './health.ts';
import { upgradeLimits } from './limits.ts';
import {
  isRunning,
  type MachineUpgrade,
  type Upgrade,
  type UpgradeBody,
  type UpgradeRequest,
} from './schema.ts';

export interface RequestFacts extends Fleet {
  readonly level: number;
  readonly releases: readonly (ReleaseInfo & ArchiveName)[];
  readonly last: Upgrade | undefined;
}

const conflict = (message: string): OrionError => new OrionError('CONFLICT', message);

/** Throws CONFLICT or QUORUM_AT_RISK. */
export function specOf(body: UpgradeBody, facts: RequestFacts): UpgradeRequest {
  const { digests = [], skip = [], undo = false, force = false } = body;
  if (isRunning(facts.last)) throw conflict(renderReason(['upgrade-running']));
  const names = [
    ...new Set([...facts.reports.keys(), ...facts.cluster.peers.map(({ id }) => id)]),
  ].toSorted();
  const unknown = skip.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw conflict(`There is no machine ${unknown} to skip: \`orion version\` lists them.`);
  const { machines: all, level } = undo ? backwards(facts) : forwards(digests, names, facts);
  const machines = all.filter(({ name }) => names.includes(name) && !skip.includes(name));
  const pending = machines.filter((machine) => machineProblem(facts, machine) !== undefined);
  const [risk] = force ? [] : pending.flatMap(({ name }) => quorumProblem(facts, name) ?? []);
  if (risk !== undefined) {
    const hint =
      'Bring three voters up first. With --force, the control plane pauses while that machine restarts.';
    throw new OrionError('QUORUM_AT_RISK', `Nothing was changed, because ${risk}. ${hint}`);
  }
  const obstacles = pending.flatMap((machine) => {
    const obstacle = obstacleOf(machine, undo, facts);
    return obstacle === undefined ? [] : `${machine.name}: ${obstacle}`;
  });
  if (obstacles.length === 0) return { machines, level, undo, force };
  const listed = obstacles.slice(0, upgradeLimits.listedMax).join('; ');
  throw conflict(`Nothing was changed. ${listed}. To leave a machine as it is, pass --skip NAME.`);
}

type Plan = Pick<UpgradeRequest, 'machines' | 'level'>;

function forwards(digests: readonly string[], names: readonly string[], facts: RequestFacts): Plan {
  const { level, last, reports } = facts;
  const releases = facts.releases.filter(({ digest }) => digests.includes(digest));
  const [first] = releases;
  if (first === undefined || releases.length < new Set(digests).size)
    throw conflict('The cluster lacks a release of this request: `orion release upload FILE` adds it.');
  const to = first.build;
  const other = releases.find(({ build }) => build !== to);
  if (other !== undefined)
    throw conflict(`The files have two builds, ${to} and ${other.build}: name those of one.`);
  if (first.level < level)
    throw conflict(`orion ${to} cannot open feature level ${level}: use a later release.`);
  if (first.level > level + 1)
    throw conflict(
      `orion ${to} does not run beside feature level ${level}: upgrade to each release in turn.`,
    );
  const machines = names.map((name): MachineUpgrade => {
    const { build = '', arch } = reports.get(name) ?? {};
    const release = releases.find((one) => one.arch === arch);
    // A repeated request keeps the way back of the machines that have switched.
    const earlier =
      last?.spec.level === level && last.spec.machines.find((one) => one.name === name && one.to === to);
    const from = build === to && earlier ? earlier.from : build;
    return { name, from, to, ...(release && { archive: { digest: release.digest, bytes: release.bytes } }) };
  });
  return { machines, level };
}

function backwards({ last }: RequestFacts): Plan {
  if (last === undefined) throw conflict('There is no upgrade to undo.');
  const { machines, level, undo } = last.spec;
  return {
    level,
    machines: undo ? machines : machines.map(({ name, from, to }) => ({ name, from: to, to: from })),
  };
}

function obstacleOf(
  { name, archive }: MachineUpgrade,
  undo: boolean,
  facts: RequestFacts,
): string | undefined {
  const report = facts.reports.get(name);
  if (!facts.reports.has(name) && peerOf(facts, name) !== undefined)
    return 'its peer has no agent of the same name';
  if (report === undefined) return 'its agent is not connected';
  if (report.state === 'switching') return 'it is still switching';
  return (
    report.problem ?? (archive === undefined && !undo ? `add the tarball for ${report.arch}` : undefined)
  );
}
