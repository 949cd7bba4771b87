// One attempt at a rehearsal: the node checks its paths and its copy, the way to it is checked (ways.ts), and it then runs
// the app (agent/trials/).

import type { AppMembers } from '../../model/apps.ts';
import { pathLimits } from '../../model/scheduling/path-schema.ts';
import { reportedPaths, requiredPaths, unmetPathText } from '../../model/scheduling/paths.ts';
import { prefetchImage } from '../../protocol/agent/images.ts';
import { checkPaths } from '../../protocol/agent/paths.ts';
import { tryRunning, verifyCopy } from '../../protocol/agent/updates.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { WithSecrets } from '../../server/dispatcher/secrets.ts';
import { currentRevisionOf } from '../apps/control/units.ts';
import { developerDirectories } from '../paths/controller.ts';
import { imageNeededOn } from '../prefetch/control/needed-image.ts';
import { trialWithRunningImages, triedGroups } from '../updates/trial-plan.ts';
import { describeTrial } from '../volume-backups/tested.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { Stage } from './plan.ts';
import type { Verdict } from './schema.ts';
import { checkWays } from './ways.ts';

export interface AttemptParts extends VolumeFacts {
  readonly agents: Pick<Agents, 'call'>;
  readonly withSecrets: WithSecrets;
}

interface AttemptOptions {
  readonly app: AppMembers;
  readonly stage: Stage;
  readonly signal: AbortSignal;
  readonly onActivity: (activity: string) => Promise<unknown>;
  /** The next copy of the volume repairs it. */
  readonly onDamage: (volume: string) => Promise<unknown>;
}

/** `interrupted`: the signal has aborted, or the session of the node has ended. */
type Outcome = Omit<Verdict, 'node'> | 'interrupted';

const failed = (message: string): Outcome => ({ result: 'failed', message });
const impossible = (message: string): Outcome => ({ result: 'impossible', message });

/** Each check returns undefined if the attempt goes on. */
export class Attempt {
  readonly #parts: AttemptParts;
  readonly #options: AttemptOptions;
  readonly #node: string;
  readonly #gaps: string[];

  constructor(parts: AttemptParts, options: AttemptOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#node = options.stage.node;
    this.#gaps = [...options.stage.gaps];
  }

  async run(): Promise<Outcome> {
    return (
      (await this.#checkPaths()) ??
      (await this.#fetchForGuests()) ??
      (await this.#verifyCopies()) ??
      (await this.#checkWays()) ??
      (await this.#start())
    );
  }

  /** The node's last report may be minutes old, and an isolated service does not get every mount. */
  async #checkPaths(): Promise<Outcome | undefined> {
    const { view, agents } = this.#parts;
    const { app, stage, signal } = this.#options;
    for (const service of app.services.filter(({ spec }) => spec.stopped !== true)) {
      const isTried = stage.services.includes(service);
      const paths = requiredPaths(service.spec).slice(0, pathLimits.pathsMax);
      if (paths.length === 0 || (!isTried && service.spec.app === undefined)) continue;
      const request = { paths, directories: developerDirectories(view) };
      const response = await agents.call(this.#node, checkPaths, request, { signal });
      if (response === undefined) return 'interrupted';
      for (const { state, ...path } of reportedPaths(paths, response.states)) {
        if (state === 'present') continue;
        const message = `${this.#node} ${unmetPathText({ ...path, state })}, which ${service.metadata.name} mounts`;
        return stage.guests.includes(service) ? impossible(message) : failed(message);
      }
    }
    return undefined;
  }

  async #fetchForGuests(): Promise<Outcome | undefined> {
    const { view, agents, withSecrets } = this.#parts;
    const { stage, signal } = this.#options;
    for (const guest of stage.guests) {
      const row = currentRevisionOf(guest, view);
      const replica = row && imageNeededOn(view, row, this.#node);
      if (replica === undefined) continue;
      const request = { replica: withSecrets(this.#node, replica) };
      const response = await agents.call(this.#node, prefetchImage, request, { signal });
      if (response === undefined) return 'interrupted';
      if (response.error !== undefined)
        return impossible(`it could not fetch the image of ${replica.service}: ${response.error}`);
    }
    return undefined;
  }

  /** A program reads only a part of its data when it starts. */
  async #verifyCopies(): Promise<Outcome | undefined> {
    const { view, agents } = this.#parts;
    const { app, signal, onActivity, onDamage } = this.#options;
    for (const volume of triedGroups(view, app).flat()) {
      const { name } = volume;
      if (view.table('volume').get(name)?.status.node === this.#node) continue;
      await onActivity(`verifying the copy of ${name} on ${this.#node}`);
      const response = await agents.call(this.#node, verifyCopy, { volume }, { signal });
      if (response === undefined) return 'interrupted';
      const { damage, error, isPartial } = response;
      if (error !== undefined) return impossible(`its copy of ${name} could not be verified: ${error}`);
      if (isPartial) this.#gaps.push(`only \`orion volume verify ${name}\` reads all of that large copy`);
      if (damage === undefined) continue;
      await onDamage(name);
      return failed(`the copy of ${name} was damaged (${damage}); the next copy repairs it`);
    }
    return undefined;
  }

  async #checkWays(): Promise<Outcome | undefined> {
    const { app, signal } = this.#options;
    const findings = await checkWays(this.#parts, app, this.#node, signal);
    if (findings === undefined) return 'interrupted';
    this.#gaps.push(...findings.gaps);
    return findings.failure === undefined ? undefined : failed(findings.failure);
  }

  async #start(): Promise<Outcome> {
    const { view, agents, withSecrets } = this.#parts;
    const { app, stage, signal, onActivity } = this.#options;
    const node = this.#node;
    await onActivity(`running in isolation on ${node}`);
    const areContainers = stage.services.every(({ spec }) => spec.runtime === 'container');
    const tried = areContainers
      ? trialWithRunningImages(view, app, node)
      : describeTrial(view, stage.services, node);
    const services = tried.map((one) => Object.assign(one, { service: withSecrets(node, one.service) }));
    const groups = triedGroups(view, app);
    const response = await agents.call(node, tryRunning, { services, groups }, { signal });
    if (response === undefined) return 'interrupted';
    if (response.obstacle !== undefined) return impossible(response.obstacle);
    if (response.failure !== undefined) return failed(response.failure);
    const leftOut = tried
      .map(({ service }) => service.service)
      .filter((one) => response.leftOut?.includes(one));
    if (leftOut.length > 0) this.#gaps.push(`${leftOut.join(', ')} did not work without the internet`);
    const proof = groups.length > 0 ? 'it works on its copy of the data' : 'it works there';
    return { result: 'passed', message: [proof, ...this.#gaps].join('; ') };
  }
}
