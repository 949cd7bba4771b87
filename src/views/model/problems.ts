// The peers, nodes, services, jobs and plugins that need attention, in that order.

import { runReason } from '../explain/job-text.ts';
import { type Line, span } from './cells.ts';
import { drainText } from './drain-text.ts';
import { runSpan, troubledRun } from './job-state.ts';
import { type Ref, refOf } from './refs.ts';
import { serviceState, whyOfService } from './service-state.ts';
import { age, duration, nodeSpan } from './wording.ts';
import type { World } from './world.ts';

export interface Problem {
  readonly ref: Ref;
  readonly tone: 'warn' | 'bad';
  readonly state: Line;
  /** May be empty. */
  readonly why: string;
}

export function problemsOf(world: World, wallMs: number): readonly Problem[] {
  const peers = (world.cluster?.peers ?? []).flatMap(({ id, voter, lastContactMs }): Problem[] => {
    if (!voter || lastContactMs === null || lastContactMs < 2_000) return [];
    const state = [span(`was heard ${duration(lastContactMs)} ago`)];
    return [{ ref: { kind: 'Peer', name: id }, tone: 'bad', state, why: '' }];
  });
  const nodes = [...world.nodes.values()].flatMap((one): Problem[] => {
    const isReady = one.status.state === 'ready';
    const why = isReady
      ? drainText(one, wallMs)?.obstacles[0]
      : `changed ${age(one.metadata.updatedAt, wallMs)} ago`;
    if (why === undefined) return [];
    return [{ ref: refOf(one), tone: isReady ? 'warn' : 'bad', state: [nodeSpan(one)], why }];
  });
  const services = [...world.services.values()].flatMap((one): Problem[] => {
    const { word, tone } = serviceState(one);
    if (tone !== 'bad' && tone !== 'warn') return [];
    const state = [span(`${one.status.ready}/${one.status.desired} `), span(word, tone)];
    return [{ ref: refOf(one), tone, state, why: whyOfService(one, world) }];
  });
  const jobs = [...world.objects.Job.values()].flatMap((one): Problem[] => {
    const run = troubledRun(one, world);
    if (run === undefined) return [];
    return [
      { ref: refOf(one), tone: 'bad', state: [runSpan(run)], why: `${run.metadata.name}: ${runReason(run)}` },
    ];
  });
  const plugins = [...world.objects.Plugin.values()].flatMap((one): Problem[] => {
    const { state, message = '' } = one.status;
    return state === 'running'
      ? []
      : [{ ref: refOf(one), tone: 'bad', state: [span(state, 'bad')], why: message }];
  });
  return [...peers, ...nodes, ...services, ...jobs, ...plugins];
}
