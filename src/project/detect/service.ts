// The manifest that `orion start` applies: one service, which is its own owner.
//
// A1. Starting a service again keeps every value that the user does not override: replicas, variables, ports
//     and later edits.

import { askedIn, togetherFor } from '../../model/manifest/manifest.ts';
import { isHttpPort } from '../../model/network/port-schemes.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type { Service } from '../../model/objects.ts';
import { imageVolumesFor } from '../../model/services/image-volumes.ts';
import { withOrigin } from './origin.ts';
import { isContainer, type Program } from './program.ts';

/** `--port 8080:80`. */
export interface PublishedPort {
  /** The port published on every node. */
  readonly outer: number;
  /** The port on which the program listens. */
  readonly inner: number | undefined;
}

export interface Wishes {
  readonly name: string;
  readonly publish: PublishedPort | undefined;
  readonly replicas: number | undefined;
  readonly env: Readonly<Record<string, string>>;
  /** An existing service gets the detected port, too. */
  readonly detectsPort?: boolean;
}

/** Fields that come from detection rather than from the user's options. */
const programFields = new Set(
  'path source build runtime runtimeVersion image dockerfile static entry command args'.split(' '),
);

/** The fields that a service keeps when it is started again (A1). */
export const keptFields = (asked: object): Readonly<Record<string, unknown>> =>
  Object.fromEntries(Object.entries(asked).filter(([field]) => !programFields.has(field)));

/** `existing`: the service of that name. `notes`: what the user should know, one sentence each. */
export function startedService(
  program: Program,
  { name, publish, replicas, env, detectsPort = false }: Wishes,
  existing: Service | undefined,
): { readonly manifest: object; readonly notes: readonly string[] } {
  const kept = keptFields(existing === undefined ? {} : askedIn(existing.spec));
  // A process and a container describe their ports differently, so a switch keeps only the published number.
  const isSwitch =
    existing !== undefined &&
    (existing.spec.dockerfile === undefined
      ? program.fields['dockerfile'] !== undefined && existing.spec.image === undefined
      : !isContainer(program));
  const outer = isSwitch ? servicePorts(existing.spec)[0]?.publish : undefined;
  const { ports, notes } = portsOf(
    program,
    publish ?? (outer === undefined ? undefined : { outer, inner: undefined }),
  );
  const service = {
    name,
    labels: withOrigin(existing?.metadata.labels ?? {}, program),
    ...kept,
    ...program.fields,
    // The default signal of a process must not override that of the image.
    ...(isSwitch &&
      existing.spec.stop.signal === 'SIGTERM' && { stop: { graceSeconds: existing.spec.stop.graceSeconds } }),
    ...((existing === undefined || isSwitch || detectsPort || publish !== undefined) &&
      ports.length > 0 && { ports }),
    ...(replicas !== undefined && { replicas }),
    env: { ...(program.fields['env'] as object | undefined), ...(kept['env'] as object | undefined), ...env },
  };
  const members = existing === undefined ? [] : [existing];
  return {
    manifest: {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name },
      spec: { ...togetherFor(members), services: [service], ...imageVolumesFor(members) },
    },
    notes: [...program.notes, ...notes],
  };
}

function portsOf(
  program: Program,
  publish: PublishedPort | undefined,
): { readonly ports: readonly object[]; readonly notes: readonly string[] } {
  const { port } = program;
  const inner = publish?.inner ?? (port === 'PORT' ? undefined : port);
  if (publish === undefined && port === undefined) return { ports: [], notes: [] };
  const name = inner === undefined || isHttpPort(inner) ? 'http' : 'tcp';
  const outer = publish === undefined ? {} : { publish: publish.outer };
  if (inner === undefined) {
    const notes = isContainer(program)
      ? ['the program in the image must listen on PORT; if it uses a fixed port, specify it: --port 8080:80']
      : [];
    return { ports: [{ name, ...outer }], notes };
  }
  if (isContainer(program)) return { ports: [{ name, target: inner, ...outer }], notes: [] };
  if (publish?.outer !== inner) return { ports: [{ name, port: inner, ...outer }], notes: [] };
  // Both would listen there.
  const note = `the program always listens on port ${inner}, so only nodes that run it serve that port, each with one replica: let it listen on process.env.PORT, and every node will serve it`;
  return { ports: [{ name, port: inner }], notes: [note] };
}
