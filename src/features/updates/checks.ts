// Asks registries for newer images, through one node for each service, and records what has changed.
// Owns: the digests that it has compared. Does not own: when a check is due (watch.ts).

import type { Clock } from '../../lib/clock.ts';
import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { parseImageName } from '../../model/services/image-name.ts';
import { isLive } from '../../model/services/replica.ts';
import { checkRegistry } from '../../protocol/agent/updates.ts';
import type { Propose } from '../../server/control/leader-loop.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { WithSecrets } from '../../server/dispatcher/secrets.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { same } from '../../server/state/same.ts';
import type { View } from '../../server/state/view.ts';
import { imageReplicaOf } from '../prefetch/control/plan.ts';
import { updateLimits } from './limits.ts';
import type { Finding } from './schema.ts';
import { appIn, modeOf, whyTagStays } from './state/facts.ts';
import { obstacleToAutomatic } from './trial-plan.ts';

export interface CheckParts {
  readonly view: View;
  readonly agents: Pick<Agents, 'call' | 'supports'>;
  readonly withSecrets: WithSecrets;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
}

interface CheckOptions {
  /** The findings are then not recorded. */
  readonly to?: string | undefined;
}

export class RegistryChecks {
  readonly #parts: CheckParts;
  /** By the pin's row: the last digest of the registry, and whether it has the same image. */
  readonly #seen = new WeakMap<object, { readonly digest: string; readonly isCurrent: boolean }>();

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  /** Returns a finding for each service. Only news is written to the log. */
  async check(
    term: number,
    services: readonly Service[],
    options: CheckOptions = {},
  ): Promise<readonly Finding[]> {
    const { view, propose } = this.#parts;
    const { to } = options;
    const findings: Finding[] = [];
    const waiting = services.entries();
    const work = async (): Promise<void> => {
      for (const [at, service] of waiting) {
        const found = await this.#ask(service, to);
        findings[at] = { service: service.metadata.name, revision: service.status.revision, ...found };
      }
    };
    await Promise.all(Array.from({ length: updateLimits.parallelChecksMax }, work));
    const news = findings.filter((finding) => {
      const service = view.services.get(finding.service);
      return (
        to === undefined &&
        service !== undefined &&
        modeOf(rowsOf(view), service) !== 'off' &&
        isNews(service, finding, view.level)
      );
    });
    if (news.length > 0) await propose(term, { kind: 'update.found', fence: { term }, findings: news });
    return findings;
  }

  async #ask(service: Service, to: string | undefined): Promise<Pick<Finding, 'available' | 'problem'>> {
    const { view, agents, withSecrets } = this.#parts;
    const { metadata, spec } = service;
    const [row, node] = [view.revisionsOf(metadata.name).at(-1), this.#nodeFor(service)];
    if (row === undefined || node === undefined)
      return { problem: 'no node that may ask its registry is connected' };
    const current = (row.image?.digests ?? []).map((one) => parseImageName(one).version);
    const nodes = Object.keys(row.image?.nodes ?? {});
    const seen = this.#seen.get(row);
    const question = {
      ...(to === undefined ? { range: spec.update?.tags } : { tag: to }),
      current,
      seen: seen?.digest,
      architectures: [...new Set(nodes.flatMap((one) => view.nodes.get(one)?.status.arch ?? []))],
    };
    const replica = withSecrets(node, imageReplicaOf(view, row, metadata.uid));
    const { found, error = `${node} does not respond` } =
      (await agents.call(node, checkRegistry, { replica, question })) ?? {};
    if (found === undefined) return { problem: error };
    const { tag, digest, isCurrent = seen?.isCurrent === true } = found;
    this.#seen.set(row, { digest, isCurrent });
    const { name, version } = parseImageName(spec.image ?? '');
    if (isCurrent && (to ?? version) === version) return {};
    const obstacle = this.#obstacleTo(service, tag);
    const running = `${name}:${version}${current[0] === undefined ? '' : `@${current[0]}`}`;
    return {
      available: { image: `${name}:${tag}@${digest}`, current: running, ...(obstacle && { obstacle }) },
    };
  }

  #obstacleTo(service: Service, tag: string): string | undefined {
    const rows = rowsOf(this.#parts.view);
    const app = modeOf(rows, service) === 'auto' ? appIn(rows, appNameOf(service)) : undefined;
    return whyTagStays(rows, service, tag) ?? (app && obstacleToAutomatic(app, [service.metadata.name]));
  }

  /** A node that runs the service has its credentials already, and has reached its registry. */
  #nodeFor({ metadata, spec }: Service): string | undefined {
    const { view, agents } = this.#parts;
    const own = view
      .assignmentsOfService(metadata.name)
      .filter(isLive)
      .map((one) => one.spec.node);
    const others = [...view.nodes.values()]
      .filter(({ status }) => status.runtimes.includes('container'))
      .map((one) => one.metadata.name)
      .filter((node) => spec.container?.credentials === undefined || mayEntrust(view, node));
    return [...own, ...others].find((node) => agents.supports(node, 'level4'));
  }
}

/** A lasting problem is recorded only until it raises its alert, since its text may differ each time. */
function isNews({ status: { update } }: Service, { available, problem }: Finding, level: number): boolean {
  if (problem !== undefined)
    return level < 5
      ? update?.problem === undefined
      : (update?.failedChecks ?? 0) < updateLimits.failedChecksMax;
  if (update?.problem !== undefined) return true;
  const { since: _since, ...known } = update?.available ?? {};
  return !same(known, available ?? {});
}
