// Finds out what the plan must know about this machine and the others. A cluster's agents know best; without one, it looks for itself.

import { existsSync, realpathSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { containsRange } from '../../../model/network/app-ranges.ts';
import { hostsIn, keptPortsOf } from '../../../model/network/hosts.ts';
import { isVlanAssumed, parentFor } from '../../../model/network/lan.ts';
import { includesPort } from '../../../model/network/port-ranges.ts';
import { hostsSetting } from '../../../model/network/setting-names.ts';
import type { Node } from '../../../model/objects.ts';
import { missingDevices } from '../../../model/scheduling/devices.ts';
import { isOpenNode } from '../../../model/scheduling/node.ts';
import { conversionLimits, type Finding, type Survey } from '../../../model/volumes/conversion-schema.ts';
import { readDiskSpace } from '../../../platform/fs/disk-space.ts';
import { fileSystemOf, isNetwork, readMountTable } from '../../../platform/fs/mount-table.ts';
import { surveyIfPossible, surveyOn } from '../services/protect/survey.ts';
import { dataOf, pathsOf, type Place } from './data.ts';
import { Groups, type Paths } from './groups.ts';
import type { ImagesOnNode } from './host/projects.ts';
import { measure } from './measure.ts';
import type { Machine } from './plan.ts';
import type { Subject } from './relations.ts';
import { assumedSite, neededOf, type OtherMachine, type Site } from './survival.ts';
import { Tools } from './tools.ts';

/** `client`: undefined if no cluster responds. `localNode`: undefined if this machine is not one of its nodes. */
export async function readMachine(
  all: readonly Subject[],
  client: OrionClient | undefined,
  localNode: string | undefined,
): Promise<Omit<Machine, 'isReplaceable'>> {
  const table = readMountTable();
  const isOnNetwork = (path: string): boolean => {
    const system = fileSystemOf(realPathOf(path), table);
    return system !== undefined && isNetwork(system);
  };
  const tools = new Tools(all);
  const subjects = all.filter((one) => one.obstacles.length === 0 && !tools.isTool(one));
  const paths: Paths = {
    isOnNetwork,
    realPathOf,
    isFile: (path) => existsSync(path) && statSync(path).isFile(),
  };
  const groups = new Groups(all, subjects, tools, paths);
  // A part of a shared directory is copied by itself if a project that the plan leaves keeps the rest.
  const copied = subjects.flatMap((one) =>
    groups.copiedOf(one).concat(dataOf(one).filter(({ path }) => !isOnNetwork(path))),
  );
  const mounted = subjects.flatMap(pathsOf).map(({ path }) => path);
  const own =
    client && localNode !== undefined ? await surveyed(client, localNode, copied, mounted) : undefined;
  const sizes = new Map(
    [...new Set(copied.map(({ path }) => path))].map((path) => [
      path,
      own?.findings.get(path)?.bytes ?? measure([path]),
    ]),
  );
  const { freeBytes } = await readDiskSpace(existsSync('/var/lib') ? '/var/lib' : '/');
  const assumed = assumedSite({ spareBytes: own?.spareBytes ?? freeBytes, isOnNetwork });
  const needed = subjects.flatMap((one) => neededOf(one, isOnNetwork));
  const others = client === undefined ? [] : await readOthers(client, localNode, needed, isOnNetwork);
  const site: Site = {
    ...assumed,
    ...paths,
    hardLinkedWith: (path) => own?.findings.get(path)?.hardLinked?.[0],
    refusalOf: (path) => own?.findings.get(path)?.refusal,
    firewall: own?.firewalls && { ...own.firewalls, bridgeOf },
    // A cluster of one machine assumes the same later ones as a plan without a cluster.
    ...(others.length > 0 && { others }),
  };
  return {
    site,
    measure: (paths) =>
      paths.some((path) => sizes.get(path) === undefined)
        ? undefined
        : paths.reduce((sum, path) => sum + (sizes.get(path) ?? 0), 0),
  };
}

/** Also of a path whose end does not exist yet. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
}

export const imagesOn =
  (client: OrionClient, node: string): ImagesOnNode =>
  async (names) => {
    const services = names
      .slice(0, conversionLimits.neighboursMax)
      .map((name) => ({ name: '', images: [name] }));
    const project = { name: '', directory: '/', file: '', services };
    const survey = await surveyIfPossible(client, node, { originals: [], project });
    return survey?.leftovers?.services.map(({ imageId }) => imageId);
  };

const bridgeOf = (address: string): string =>
  Object.entries(networkInterfaces()).find(([, entries = []]) =>
    entries.some(({ family, cidr }) => family === 'IPv4' && cidr !== null && containsRange(cidr, address)),
  )?.[0] ?? '';

async function readOthers(
  client: OrionClient,
  localNode: string | undefined,
  needed: readonly { readonly path: string }[],
  isOnNetwork: Site['isOnNetwork'],
): Promise<readonly OtherMachine[]> {
  const [{ items }, settings] = await Promise.all([client.listAll('nodes'), client.listAll('settings')]);
  const kept = keptPortsOf(
    hostsIn(settings.items.find(({ metadata }) => metadata.name === hostsSetting)?.spec.data),
  );
  const read = async ({ metadata, status }: Node): Promise<OtherMachine> => {
    const survey = await surveyed(
      client,
      metadata.name,
      needed.map(({ path }) => ({ path })),
    );
    return {
      spareBytes: survey?.spareBytes ?? Infinity,
      firewall: survey?.firewalls?.forward,
      gpus: status.capacity.gpus?.length ?? 0,
      keepsWebPorts: kept.some(
        (one) => one.node === metadata.name && [80, 443].some((port) => includesPort(one, port)),
      ),
      hasDevice: (source) => missingDevices({ devices: [{ source }] }, status.devices).length === 0,
      reaches: (lan) => parentFor(lan, status.lans) !== undefined && !isVlanAssumed(lan, status.lans),
      hasPath: (path) => {
        const { kind = 'missing' } = survey?.findings.get(path) ?? {};
        return isOnNetwork(path) ? kind === 'remote' : kind !== 'missing';
      },
    };
  };
  return Promise.all(items.filter((one) => one.metadata.name !== localNode && isOpenNode(one)).map(read));
}

interface Surveyed extends Pick<Survey, 'spareBytes' | 'firewalls'> {
  /** By path. */
  readonly findings: ReadonlyMap<string, Finding | undefined>;
}

/** Undefined if the node cannot be asked, as by a user who is no admin. With `mounted`, the paths of all projects, it also measures. */
async function surveyed(
  client: OrionClient,
  node: string,
  places: readonly Place[],
  mounted?: readonly string[],
): Promise<Surveyed | undefined> {
  const asked = [...new Map(places.map((one) => [one.path, one])).values()].slice(
    0,
    conversionLimits.originalsMax,
  );
  const originals = asked.map(({ path, volume }) => ({
    source: volume === undefined ? ({ kind: 'path', path } as const) : ({ kind: 'docker', volume } as const),
    measures: mounted !== undefined,
  }));
  try {
    const { spareBytes, findings, firewalls } = await surveyOn(client, node, {
      originals,
      neighbours: [...new Set(mounted)].slice(0, conversionLimits.neighboursMax),
      readsFirewall: true,
    });
    return { spareBytes, firewalls, findings: new Map(asked.map(({ path }, at) => [path, findings[at]])) };
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
}
