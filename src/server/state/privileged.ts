// The one definition of a privileged service or job: one through which a developer could reach root, or a secret of admins.
// It holds in a secure cluster from level 3 on.
//
// P1. A program is privileged by its own fields (src/model/security/privileges.ts), or because it uses a reserved secret.
// P2. So is every program that can influence a privileged one: it shares a namespace or a volume with it, its output is that one's input,
//     or it has the secret of that one's webhook. Level 3 follows one volume and no input, and does not pass on the privilege of a secret.
// P3. A program includes its replicas of older revisions, which hooks and `exec` reach, and the revision to which a failed rollout reverts.
// P4. Reasons are stored in the audit, so their texts and their order at level 3 never change.

import { jobNameOf, serviceNameOf } from '../../model/jobs/jobs.ts';
import { queuesOf } from '../../model/jobs/triggers.ts';
import type { Job, Service } from '../../model/objects.ts';
import {
  inheritanceOf,
  mountsSetting,
  type Permitted,
  permittedDirectories,
  privilegeOf,
  type Program,
} from '../../model/security/privileges.ts';
import { programUses, type SecretUse, workloadUses } from '../../model/security/secret-uses.ts';
import { joinedServicesOf } from '../../model/services/container-options.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import type { ObjectRow } from './row.ts';
import { type Rows, rowsOf } from './rows.ts';
import { reservationsIn, secretUsesOf } from './secret-users.ts';
import type { View } from './view.ts';

export type Owner = Service | Job;

export const isOwner = (row: ObjectRow | undefined): row is Owner =>
  row?.kind === 'Service' || row?.kind === 'Job';

/** A service or job with everything that it runs (P3). */
interface Member {
  readonly owner: Owner;
  /** The name of a service, or `job/NAME`. */
  readonly name: string;
  readonly programs: readonly Program[];
  readonly uses: readonly SecretUse[];
  readonly inherited: Permitted['inherited'];
}

/** It answers for the rows as they are now, and remembers its answers. So it must not outlive a change of them. */
export class Privileges {
  readonly rows: Rows;
  readonly #pending: readonly Owner[];
  readonly #reservationOf: (secret: string) => string | undefined;
  readonly #reasons = new Map<Owner, string | undefined>();
  #members: readonly Member[] | undefined;

  /** `pending`: services and jobs that a command is about to write. They count in addition to those in `rows`. */
  constructor(rows: Rows, pending: readonly Owner[] = []) {
    this.rows = rows;
    this.#pending = pending;
    this.#reservationOf = reservationsIn(rows);
  }

  static in(view: View): Privileges {
    return new Privileges(rowsOf(view));
  }

  get isEnforced(): boolean {
    return this.rows.level >= 3 && this.rows.security.cluster?.mode === 'locked';
  }

  /** Why `owner` is privileged, such as "mounts /etc". Undefined if it is not. */
  of(owner: Owner | undefined): string | undefined {
    if (owner === undefined || !this.isEnforced) return undefined;
    if (!this.#reasons.has(owner)) this.#reasons.set(owner, this.#reasonFor(this.#memberOf(owner)));
    return this.#reasons.get(owner);
  }

  /** The same for the spec of `owner` alone, with these mounts from before level 3. */
  ofSpec(owner: Owner, inherited: Permitted['inherited']): string | undefined {
    const uses = this.rows.level >= 4 ? secretUsesOf(owner) : programUses(owner.spec);
    return this.#reasonFor({ owner, name: nameOf(owner), programs: [owner.spec], uses, inherited });
  }

  /** `name`: that of a service, or `job/NAME`. */
  ownerNamed(name: string): Owner | undefined {
    const job = jobNameOf(name);
    return job === undefined ? this.rows.get('service', name) : this.rows.get('job', job);
  }

  /** Why a developer may neither change `owner` nor run commands in it. Undefined if they may. */
  protectionOf(owner: Owner | undefined): string | undefined {
    const privilege = this.of(owner);
    return owner && privilege && needsAdmin(owner, privilege);
  }

  /** The first protection among these services and `job/NAME`. */
  protectionOfNamed(names: readonly string[]): string | undefined {
    return firstOf(names, (name) => this.protectionOf(this.ownerNamed(name)));
  }

  protectionOfVolumes(names: readonly string[]): string | undefined {
    return this.protectionOfNamed(
      names.flatMap((name) => this.rows.get('volume', name)?.status.usedBy ?? []),
    );
  }

  /** Why a developer may neither use nor replace `secret`. */
  protectionOfSecret(secret: string): string | undefined {
    const user = this.#reservationOf(secret);
    if (user !== undefined) return `The secret "${secret}" belongs to ${user}. This needs the role admin.`;
    if (this.rows.level < 4) return undefined;
    const called = this.rows.all('job').filter((job) => webhookSecretsOf(job).includes(secret));
    const protection = firstOf(called, (job) => this.protectionOf(job));
    return protection && `The secret "${secret}" starts a job through its webhook. ${protection}`;
  }

  /** Why a developer may not change the messages of `queue`. */
  protectionOfQueue(queue: string): string | undefined {
    const consumers = this.rows.all('job').filter((job) => queuesOf(job).includes(queue));
    const protection = firstOf(consumers, (job) => this.protectionOf(job));
    return protection && `The messages of the queue "${queue}" are the input of a job. ${protection}`;
  }

  /** A developer can give any other service a higher priority, so only privileged services preempt privileged ones. An app counts as one. */
  readonly mayPreempt = (preemptor: Service, victim: Service | undefined): boolean => {
    if (victim === undefined || this.rows.level < 4 || !this.isEnforced) return true;
    const arePrivileged = (service: Service): readonly boolean[] => {
      const { app } = service.spec;
      const members = app === undefined ? [] : this.rows.membersOf(app);
      const owners = members.map(({ metadata }) => this.ownerNamed(metadata.name));
      return (owners.length === 0 ? [this.ownerNamed(service.metadata.name) ?? service] : owners).map(
        (owner) => this.of(owner) !== undefined,
      );
    };
    return !arePrivileged(victim).includes(true) || !arePrivileged(preemptor).includes(false);
  };

  #reasonFor(start: Member): string | undefined {
    const { level } = this.rows;
    const directories = permittedDirectories(this.rows.get('setting', mountsSetting)?.spec.data);
    const reached = [...this.#influencedBy(start)];
    const byFields = firstOf(reached, ([{ programs, inherited }, path]) => {
      const privilege = firstOf(programs, (one) => privilegeOf(one, { directories, inherited, level }));
      return privilege && path + privilege;
    });
    return (
      byFields ??
      firstOf(level >= 4 ? reached : reached.slice(0, 1), ([{ uses }, path]) => {
        const user = firstOf(uses, ({ secret }) => this.#reservationOf(secret));
        return user && `${path}uses a secret of ${user}`;
      })
    );
  }

  /** P2. `start` and the members that it can influence, nearest first, each with the words that lead to it. */
  #influencedBy(start: Member): ReadonlyMap<Member, string> {
    const reached = new Map<Member, string>();
    const add = (member: Member, path: string): void => {
      if (reached.has(member)) return;
      reached.set(member, path);
      for (const joined of this.#joinedWith(member))
        if (!reached.has(joined))
          reached.set(joined, `${path}shares a namespace with "${joined.name}" that `);
    };
    add(start, '');
    for (const member of reached.keys()) {
      for (const [next, link] of this.#linksOf(member)) {
        const { name } = next.owner.metadata;
        add(next, member === start ? `${link} "${name}" that ` : `is connected to "${name}" that `);
      }
      if (this.rows.level < 4) break;
    }
    return reached;
  }

  /** Containers that share a namespace reach each other's processes, memory or loopback, whichever joined the other. */
  #joinedWith(start: Member): readonly Member[] {
    const apps = new Set(start.programs.flatMap(({ app }) => app ?? []));
    if (apps.size === 0) return [];
    const joins = (one: Member, other: Member): boolean =>
      one.programs.flatMap(joinedServicesOf).includes(other.name);
    const others = this.#all.filter(
      ({ owner, name }) => apps.has(owner.spec.app ?? '') && name !== start.name,
    );
    const joined = new Set([start]);
    for (const member of joined)
      for (const other of others) if (joins(member, other) || joins(other, member)) joined.add(other);
    return [...joined].slice(1);
  }

  /** A program may run what it finds in its volumes or its input, and sockets work in a read-only mount, too. */
  #linksOf({ owner, programs, uses }: Member): readonly (readonly [Member, string])[] {
    const volumes = new Set(programs.flatMap(volumeNamesOf));
    const hasOutput = owner.kind === 'Job' && this.rows.level >= 4;
    const secrets = new Set(this.rows.level >= 4 ? uses.map(({ secret }) => secret) : []);
    if (volumes.size === 0 && secrets.size === 0 && !hasOutput) return [];
    return this.#all.flatMap((other): (readonly [Member, string])[] => {
      const shared = other.programs.flatMap(volumeNamesOf).find((name) => volumes.has(name));
      if (shared !== undefined) return [[other, `shares the volume "${shared}" with`]];
      if (webhookSecretsOf(other.owner).some((secret) => secrets.has(secret)))
        return [[other, 'has the secret of the webhook of']];
      const readsOutput = other.owner.kind === 'Job' && other.owner.spec.after?.includes(owner.metadata.name);
      return hasOutput && readsOutput === true ? [[other, 'passes its output to']] : [];
    });
  }

  get #all(): readonly Member[] {
    const { rows } = this;
    return (this.#members ??= [...rows.all('service'), ...rows.all('job'), ...this.#pending].map((owner) =>
      this.#memberOf(owner),
    ));
  }

  #memberOf(owner: Owner): Member {
    const { kind, metadata, spec } = owner;
    const name = nameOf(owner);
    const workloads = this.rows.assignmentsOfService(name).map((one) => one.spec.workload);
    const revisions = kind === 'Job' ? [] : this.rows.revisionsOf(name);
    const fallback = revisions.findLast(({ result }) => result === 'complete')?.spec ?? spec;
    const uses =
      this.rows.level >= 4
        ? [...secretUsesOf(owner), ...programUses(fallback), ...workloads.flatMap(workloadUses)]
        : programUses(spec);
    const inherited = inheritanceOf(metadata)?.mounts ?? [];
    return { owner, name, programs: [spec, fallback, ...workloads], uses, inherited };
  }
}

const nameOf = ({ kind, metadata: { name } }: Owner): string => (kind === 'Job' ? serviceNameOf(name) : name);

const webhookSecretsOf = (owner: Owner): readonly string[] =>
  secretUsesOf(owner).flatMap(({ secret, purpose }) => (purpose === 'webhook' ? secret : []));

/** The first reason that `reasonFor` gives. */
export function firstOf<T>(
  items: Iterable<T>,
  reasonFor: (item: T) => string | undefined,
): string | undefined {
  for (const item of items) {
    const reason = reasonFor(item);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

const mountsHint = ` Developers may mount from /srv, /mnt, /media and the directories in the setting ${mountsSetting}.`;

export const needsAdmin = ({ kind, metadata }: Owner, privilege: string): string =>
  `The ${kind.toLowerCase()} "${metadata.name}" ${privilege}, which can lead to root on its node. This needs the role admin.${privilege.startsWith('mounts ') ? mountsHint : ''}`;
