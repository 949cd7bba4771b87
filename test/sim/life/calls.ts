// The responses of a modelled agent to the calls of the leader.

import { setTimeout as sleep } from 'node:timers/promises';
import { parseImageName } from '../../../src/model/services/image-name.ts';
import { higherTags } from '../../../src/model/services/tag-ranges.ts';
import {
  type AgentCall,
  type AgentDown,
  type AgentUp,
  type Assigned,
  calls,
} from '../../../src/protocol/agent/agent.ts';
import type { RequestOf, ResultOf } from '../../../src/protocol/agent/declare.ts';
import { noSuchTag, type tryUpdate } from '../../../src/protocol/agent/updates.ts';
import { noData, startOn } from '../../life/app.ts';
import { keepForRollout } from './keeping.ts';
import type { Node } from './node.ts';
import { summariesOf, versionOf } from './versions.ts';

const trialMs = 12_000;
const keepMs = 1_000;

type Responders = {
  readonly [Call in AgentCall as Call['request']]?: (
    node: Node,
    request: RequestOf<Call>,
  ) => Promise<ResultOf<Call>>;
};

/** One run of a trial. */
async function tryOn(
  { box, disk }: Node,
  replicas: readonly Assigned[],
): Promise<ResultOf<typeof tryUpdate>> {
  await sleep(trialMs);
  for (const replica of replicas) {
    const name = replica.workload.volumes?.[0]?.volume ?? '';
    const { data = noData } = disk.directories.get(name) ?? disk.copies.get(name) ?? {};
    const { version } = (await box.resolve(replica)) ?? {};
    if (version === undefined) return { obstacle: 'no such image' };
    if (!startOn(data, version).serves) return { failure: `${replica.service} has exited with status 1` };
  }
  return {};
}

const responders: Responders = {
  'images.find': async ({ box }, { images }) => {
    const found = await Promise.all(images.map((image) => box.engine.images.find(image)));
    return { images: images.filter((_, at) => found[at] !== undefined) };
  },
  'images.prefetch': async ({ box }, { replica }) =>
    (await box.resolve(replica)) === undefined ? { error: 'no such image' } : {},

  'updates.check': async ({ surroundings }, { replica, question }) => {
    const { name, version } = parseImageName(replica.workload.image?.split('@')[0] ?? '');
    const tags = [...surroundings.registry.keys()].flatMap((one) => one.split(`${name}:`)[1] ?? []);
    const [highest] = question.range === undefined ? [] : higherTags(version, tags, question.range);
    const tag = question.tag ?? highest ?? version;
    const { digest } = surroundings.registry.get(`${name}:${tag}`) ?? {};
    if (digest === undefined) return { error: noSuchTag };
    return { found: { tag, digest, isCurrent: question.current.includes(digest) } };
  },
  'updates.try': async (node, { services }) => {
    const running = services.map((one) => one.running ?? one.service);
    const { failure, obstacle } = await tryOn(node, running);
    if ((failure ?? obstacle) !== undefined) return { obstacle: failure ?? obstacle };
    return tryOn(
      node,
      services.map(({ service }) => service),
    );
  },
  'updates.verifyCopy': async () => ({}),
  'updates.tryRunning': async ({ box, disk }, { services }) => {
    await sleep(trialMs);
    for (const { service } of services) {
      const name = service.workload.volumes?.[0]?.volume ?? '';
      const { data } =
        name === '' ? { data: noData } : (disk.copies.get(name) ?? disk.directories.get(name) ?? {});
      if (data === undefined) return { obstacle: 'this node has no whole copy of the volume' };
      const facts = await box.engine.images.resolve(service, undefined).catch(() => undefined);
      const { version } = (facts && box.engine.imageOf(facts)) ?? {};
      if (version === undefined) return { failure: `this node lacks the image of ${service.service}` };
      if (!startOn(data, version).serves) return { failure: `${service.service} has exited with status 1` };
    }
    return {};
  },
  'updates.draft': async () => ({}),
  'updates.keep': async (node, { keep }) => {
    keepForRollout(node, keep);
    await sleep(keepMs);
    return {};
  },

  'backups.sight': async () => ({ sighting: { id: 'the-nas', mountDepth: 0 } }),
  'backups.check': async () => ({}),
  'backups.list': async ({ surroundings }, { repository }) => {
    const own = surroundings.target.filter(({ location }) => location === repository.location);
    return {
      snapshots: own.map(({ snapshot }) => snapshot),
      versions: summariesOf(own.map(({ data }) => data)),
    };
  },
  'backups.readVersion': async ({ surroundings }, request) => ({
    text: surroundings.target.find(({ snapshot }) => snapshot.snapshot === request.snapshot)?.data.record,
  }),

  'versions.summarize': async ({ disk }, { ids }) => ({
    versions: summariesOf(disk.contents.filter((one) => ids.includes(versionOf(one) ?? ''))),
  }),
  'versions.read': async ({ disk }, { id, volume }) => {
    if (volume === undefined) return { text: disk.contents.find((one) => versionOf(one) === id)?.record };
    return { text: disk.has(volume) ? disk.directories.get(volume.name)?.data.record : undefined };
  },

  'lease.check': async () => ({ isHeld: true }),
  'paths.check': async (_node, { paths }) => ({ states: paths.map(() => 'present') }),
  'volumes.survey': async (_node, { originals }) => ({
    findings: originals.map(() => ({ kind: 'missing' })),
    isMeasuring: false,
    spareBytes: 2 ** 36,
  }),
};

export const isCall = (message: AgentDown): message is RequestOf<AgentCall> =>
  calls.some(({ request }) => request === message.type);

/** Rejects for a call that the model lacks. */
export async function respond(node: Node, request: RequestOf<AgentCall>): Promise<AgentUp> {
  const { type, requestId } = request;
  const responder = responders[type] as ((node: Node, request: object) => Promise<object>) | undefined;
  if (responder === undefined) throw new Error(`the modelled agent has no response to ${type}`);
  const { response } = calls.find((call) => call.request === type) ?? {};
  return { type: response, requestId, ...(await responder(node, request)) } as AgentUp;
}
