// The assignments that this node should run, as sent by the last accepted leader.
//
// A1. A set is accepted only if its (epoch, term, version) is not below the highest accepted. It appears in `set` once it is durable.
// A2. A set is accepted only from this agent's cluster. A new agent joins the first cluster that sends one.
// A3. Changes apply only to the exact set they were computed for. Otherwise the agent needs a complete set.
// A4. The set is stored as received. Callers get it with this node's paths of service files and volumes filled in.

import { join } from 'node:path';
import { desiredSchema, type Desired } from '../../src/protocol/agent/agent-directory.ts';
import type { AgentDown, Assigned, SetVersion } from '../../src/protocol/agent/agent.ts';
import { readWhole, writeWhole } from '../files.ts';
import { withFilePaths } from '../llm/paths.ts';
import { placed } from '../sources/versions.ts';
import { withVolumePaths } from '../volumes/paths.ts';
import { endClusterChange, isClusterChangeAllowed } from './cluster-change.ts';

type Assignments = Extract<AgentDown, { type: 'assignments' }>;

export class DesiredSet {
  /** The agent's directory. */
  readonly #directory: string;
  readonly #path: string;
  /** A cluster that this agent may switch to, even if it belongs to another. */
  readonly #acceptCluster: string | undefined;
  #acceptsAny: boolean;
  #desired: Desired | undefined;
  /** Accepted after `#desired`, but not durable yet. */
  #unsaved: Desired | undefined;

  /** Throws CONFIG_INVALID when the file is damaged. */
  constructor(directory: string, acceptCluster: string | undefined) {
    this.#directory = directory;
    this.#path = join(directory, 'desired.json');
    this.#acceptCluster = acceptCluster;
    this.#acceptsAny = isClusterChangeAllowed(directory);
    this.#desired = readWhole(this.#path, desiredSchema);
  }

  /** Undefined until a leader has sent a set. */
  get set(): readonly Assigned[] | undefined {
    return this.#desired?.set.map((assigned) => this.#withPaths(assigned));
  }

  /** Accepted but not saved yet. It replaces `set` once it is saved. */
  get unsaved(): readonly Assigned[] | undefined {
    return this.#unsaved?.set.map((assigned) => this.#withPaths(assigned));
  }

  /** This agent's cluster. Undefined until it has joined one. */
  get clusterId(): string | undefined {
    return this.#desired?.clusterId;
  }

  get version(): SetVersion | undefined {
    return this.#desired?.version;
  }

  /** The cluster that sent `set`, and its epoch then. */
  get origin(): { readonly clusterId: string; readonly epoch: number } | undefined {
    return this.#desired && { clusterId: this.#desired.clusterId, epoch: this.#desired.version.epoch };
  }

  /** Returns the reason to refuse a cluster, if any. */
  refuseCluster(clusterId: string): string | undefined {
    if (this.#acceptsAny) return undefined;
    const mine = this.#desired?.clusterId;
    if (mine === undefined || mine === clusterId || this.#acceptCluster === clusterId) return undefined;
    return (
      `cluster ${clusterId} is not ${mine}, which this agent belongs to; ` +
      `to move the agent, run \`orion cluster join\` on its machine, or start it once with --accept-cluster ${clusterId}`
    );
  }

  /** Returns a reason to open a new session if the sender is foreign or stale, or its changes do not apply. */
  accept(message: Assignments): string | undefined {
    const foreign = this.refuseCluster(message.clusterId);
    if (foreign !== undefined) return foreign;
    const { clusterId, epoch, term, version } = message;
    const last = this.#unsaved ?? this.#desired;
    const current = last?.clusterId === clusterId ? last : undefined;
    if (current !== undefined && compareVersions(message, current.version) < 0) {
      return 'the assignments are older than those already accepted';
    }
    const set = message.complete ? (message.set ?? []) : changed(current, message);
    if (set === undefined) return 'the changes apply to another set of assignments';
    this.#unsaved = { format: 1, clusterId, version: { epoch, term, version }, set };
    return undefined;
  }

  /** Accepts an empty set in place of the last one. */
  clear(): void {
    const last = this.#unsaved ?? this.#desired;
    if (last !== undefined && last.set.length > 0) this.#unsaved = { ...last, set: [] };
  }

  /** Durably drops the set and its version, so that any leader from this epoch on is accepted. Throws on I/O errors. */
  startOver(epoch: number): void {
    if (this.#desired === undefined) return;
    this.#desired = { ...this.#desired, version: { epoch, term: 0, version: 0 }, set: [] };
    writeWhole(this.#path, this.#desired);
  }

  /** Makes the accepted set durable. Throws on I/O errors, and may be retried. */
  save(): void {
    if (this.#unsaved === undefined) return;
    writeWhole(this.#path, this.#unsaved); // A1
    if (this.#acceptsAny) endClusterChange(this.#directory);
    this.#acceptsAny = false;
    this.#desired = this.#unsaved;
    this.#unsaved = undefined;
  }

  /** Fills in this node's paths of service files and volumes (A4). */
  #withPaths(assigned: Assigned): Assigned {
    return withVolumePaths(
      this.#directory,
      withFilePaths(this.#directory, placed(this.#directory, assigned)),
    );
  }
}

export function compareVersions(a: SetVersion, b: SetVersion): number {
  return a.epoch - b.epoch || a.term - b.term || a.version - b.version;
}

/** Applies the changes. Undefined if they were computed for another set (A3). */
function changed(current: Desired | undefined, message: Assignments): Assigned[] | undefined {
  if (current === undefined) return undefined;
  const { epoch, term, version } = current.version;
  if (message.epoch !== epoch || message.term !== term || message.previous !== version) return undefined;
  const set = new Map(current.set.map((assigned) => [assigned.assignmentId, assigned]));
  for (const change of message.changes ?? []) {
    if (change.type === 'put') set.set(change.assignment.assignmentId, change.assignment);
    else set.delete(change.assignmentId);
  }
  return [...set.values()];
}
