// The fields that each runtime requires and accepts, and the default runtime.

import { isRaw, type Raw } from '../documents/raw.ts';
import { rangeObstacle } from '../network/port-ranges.ts';
import type { RuntimeName } from '../services/runtime-names.ts';
import { dockerfileIssues } from './dockerfile.ts';
import { hasModelUrl, withoutProgram } from './model-rules.ts';
import type { RuleIssue } from './service-rules.ts';

/** Which runtimes take a field that not all of them take. */
const takers: Readonly<Record<string, readonly RuntimeName[]>> = {
  runtimeVersion: ['node', 'bun', 'deno'],
  image: ['container'],
  dockerfile: ['container'],
  container: ['container'],
  static: ['static'],
  wasm: ['wasm'],
};

export function workloadIssues(service: Raw): readonly RuleIssue[] {
  const { runtime, source, build, path, ports } = service;
  const issues = hasModelUrl(service) ? [] : [...programIssues(service)];
  for (const [field, runtimes] of Object.entries(takers)) {
    if (service[field] === undefined || typeof runtime !== 'string') continue;
    if (runtimes.some((one) => one === runtime)) continue;
    issues.push({ path: [field], message: `only services with runtime ${runtimes.join(' or ')} have it` });
  }
  if (build !== undefined && source === undefined) {
    issues.push({ path: ['build'], message: 'only files from `source` are built' });
  }
  if (hasOwnFiles(service) && typeof path === 'string' && path.split('/').includes('..')) {
    issues.push({ path: ['path'], message: 'must be within the source or image: write it without ..' });
  }
  for (const [at, port] of (Array.isArray(ports) ? ports : []).entries()) {
    if (!isRaw(port)) continue;
    if (port['address'] !== undefined && port['publish'] === undefined) {
      issues.push({ path: ['ports', at, 'address'], message: 'only a published port has it: add publish' });
    }
    if (port['proxyProtocol'] === true && (port['protocol'] === 'udp' || runtime === 'static')) {
      const message = `${runtime === 'static' ? 'static sites' : 'UDP ports'} do not support it: remove it`;
      issues.push({ path: ['ports', at, 'proxyProtocol'], message });
    }
    const obstacle = rangeObstacle(service, port);
    if (obstacle !== undefined) issues.push({ path: ['ports', at, 'count'], message: obstacle });
    if (port['target'] === undefined || runtime === 'container') continue;
    const message = 'only containers have their own ports: use port or publish';
    issues.push({ path: ['ports', at, 'target'], message });
  }
  return issues;
}

/** The normal form of a manifest writes an empty list out. */
const isGiven = (value: unknown): boolean =>
  value !== undefined && !(Array.isArray(value) && value.length === 0);

function programIssues(service: Raw): readonly RuleIssue[] {
  const { runtime, entry, command, args, image, dockerfile, source, ports } = service;
  switch (runtime) {
    case 'static': {
      const issues: RuleIssue[] = [];
      if ([entry, command, args].some(isGiven)) {
        issues.push({ path: [], message: 'a static site runs no program: remove entry, command and args' });
      }
      if (Array.isArray(ports) && ports.length === 0) {
        issues.push({
          path: ['ports'],
          message: 'a static site is served on a port: write [{ name: http }]',
        });
      }
      return issues;
    }
    case 'container': {
      const issues: RuleIssue[] = [];
      if (!isGiven(image ?? dockerfile)) issues.push({ path: [], message: 'a container needs an image' });
      if (isGiven(entry)) issues.push({ path: ['entry'], message: 'a container has a command instead' });
      if (isGiven(dockerfile)) issues.push(...dockerfileIssues(service));
      else if (isGiven(source))
        issues.push({ path: ['source'], message: 'the files of a container come with its image' });
      return issues;
    }
    case 'wasm': {
      const issues: RuleIssue[] = [];
      if (!isGiven(entry)) issues.push({ path: [], message: 'a WebAssembly program needs an entry' });
      if (isGiven(command)) issues.push({ path: ['command'], message: 'write entry and args instead' });
      return [...issues, ...componentIssues(service)];
    }
    default:
      if (isGiven(entry) === isGiven(command)) {
        return [{ path: [], message: 'exactly one of entry and command is needed' }];
      }
      return runtime === 'command' && !isGiven(command)
        ? [{ path: ['runtime'], message: 'runtime command needs a command' }]
        : [];
  }
}

function componentIssues({ ports, args, wasm }: Raw): readonly RuleIssue[] {
  const [port, ...others]: readonly unknown[] = Array.isArray(ports) ? ports : [];
  if (port === undefined) {
    const message = 'only services that serve HTTP have it: add ports: [{ name: http }], or remove it';
    return wasm === undefined ? [] : [{ path: ['wasm'], message }];
  }
  const issues: RuleIssue[] = [];
  if (others.length > 0 || (isRaw(port) && (port['protocol'] === 'udp' || port['proxyProtocol'] === true)))
    issues.push({
      path: ['ports'],
      message: 'a component serves plain HTTP on one TCP port: write [{ name: http }]',
    });
  if (isGiven(args)) issues.push({ path: ['args'], message: 'a component takes no arguments: use env' });
  return issues;
}

/** Whether the files come from an archive or image, so that `path` is not a path on the node. */
export const hasOwnFiles = ({ source, image, dockerfile }: Raw): boolean =>
  [source, image, dockerfile].some((one) => one !== undefined);

/**
 * Fills in what can be inferred: the runtime if the other fields allow only one, the path if only the root
 * makes sense, and the port of a static site.
 */
export function completed(service: Raw): Raw {
  if (hasModelUrl(service)) return { ...withoutProgram, ...service };
  const placed = hasOwnFiles(service) && service['path'] === undefined ? { ...service, path: '/' } : service;
  const complete = withRuntime(placed);
  const isSite = complete['runtime'] === 'static' && complete['ports'] === undefined;
  return isSite ? { ...complete, ports: [{ name: 'http' }] } : complete;
}

function withRuntime(service: Raw): Raw {
  const runtime = service['runtime'] ?? guessed(service);
  if (runtime === undefined) return service;
  const [, name, version] = typeof runtime === 'string' ? (/^(\w+)@v?(.+)$/.exec(runtime) ?? []) : [];
  if (name === undefined || version === undefined) return { ...service, runtime };
  return { ...service, runtime: name, runtimeVersion: service['runtimeVersion'] ?? version };
}

function guessed({ image, dockerfile, static: site, entry, command }: Raw): RuntimeName | undefined {
  if ((image ?? dockerfile) !== undefined) return 'container';
  if (site !== undefined) return 'static';
  if (typeof entry === 'string') {
    if (/\.[cm]?[jt]s$/.test(entry)) return 'node';
    return entry.endsWith('.wasm') ? 'wasm' : undefined;
  }
  return command === undefined ? undefined : 'command';
}
