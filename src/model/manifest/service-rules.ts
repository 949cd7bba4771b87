// Cross-field rules for `health`, `metrics`, `rollout`, `update` and `everyNode`.

import { isRaw, type Raw } from '../documents/raw.ts';
import { checkDefaults, checkMethods } from '../services/health.ts';

export interface RuleIssue {
  /** Relative to the service. */
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

export function healthIssues(service: Raw): readonly RuleIssue[] {
  const { health } = service;
  if (!isRaw(health)) return [];
  return ['ready', 'live'].flatMap((kind) => {
    const check = health[kind];
    if (!isRaw(check)) return [];
    const issues = checkIssues(check, service, kind === 'ready');
    return issues.map(({ path, message }) => ({ path: ['health', kind, ...path], message }));
  });
}

function checkIssues(check: Raw, service: Raw, isReadyCheck: boolean): readonly RuleIssue[] {
  const methods = checkMethods.filter((method) => check[method] !== undefined);
  const [method, second] = methods;
  if (method === undefined || second !== undefined) {
    return [{ path: [], message: `requires exactly one of ${checkMethods.join(', ')}` }];
  }
  const issues: RuleIssue[] = [];
  const ports = (Array.isArray(service['ports']) ? service['ports'] : []).filter(isRaw);
  const names = ports.map(({ name }) => name);
  const needsPort = (field: string, name: unknown): void => {
    if (typeof name !== 'string' || names.includes(name)) return;
    const known = names.length === 0 ? 'it has no ports' : `it has ${names.join(', ')}`;
    issues.push({ path: [field], message: `the service has no port of this name: ${known}` });
  };
  if (method === 'tcp') needsPort('tcp', check['tcp']);
  if (method === 'http') {
    needsPort('port', check['port']);
    if (check['port'] === undefined && ports.length === 0) {
      issues.push({ path: ['http'], message: 'the service has no ports: add one, or give the check a port' });
    }
  }
  for (const field of ['port', 'headers']) {
    if (method !== 'http' && check[field] !== undefined) {
      issues.push({ path: [field], message: 'only allowed on an http check' });
    }
  }
  if (method === 'message') {
    if (service['runtime'] !== 'node' || service['entry'] === undefined) {
      issues.push({ path: ['message'], message: 'only services with runtime node and an entry can send it' });
    }
    if (!isReadyCheck)
      issues.push({ path: ['message'], message: 'it is sent once, so it fits `ready` only' });
    for (const field of Object.keys(checkDefaults)) {
      if (check[field] !== undefined) {
        issues.push({
          path: [field],
          message: 'only allowed on repeated checks: the program sends its message once',
        });
      }
    }
  }
  return issues;
}

export function metricsIssues({ metrics, ports }: Raw): readonly RuleIssue[] {
  if (!isRaw(metrics) || typeof metrics['port'] !== 'string') return [];
  const names = (Array.isArray(ports) ? ports : [])
    .filter(isRaw)
    .filter(({ protocol }) => protocol !== 'udp')
    .map(({ name }) => name);
  if (names.includes(metrics['port'])) return [];
  const hint = names.length === 0 ? 'add it to ports' : `it has ${names.join(', ')}`;
  return [{ path: ['metrics', 'port'], message: `the service has no TCP port of this name: ${hint}` }];
}

export const updateIssues = ({ update, image }: Raw): readonly RuleIssue[] =>
  update === undefined || update === 'off' || image !== undefined
    ? []
    : [{ path: ['update'], message: 'only a service with `image` has updates: remove it' }];

export function rolloutIssues({ rollout }: Raw): readonly RuleIssue[] {
  if (!isRaw(rollout)) return [];
  const { surge, unavailable, strategy, canary } = rollout;
  const issues: RuleIssue[] = [];
  if (surge === 0 && (unavailable ?? 0) === 0 && strategy !== 'recreate') {
    issues.push({
      path: ['rollout'],
      message: 'nothing could be replaced: surge or unavailable must be above 0',
    });
  }
  if (isRaw(canary) && (canary['seconds'] === undefined) === (canary['manual'] === undefined)) {
    issues.push({ path: ['rollout', 'canary'], message: 'requires exactly one of seconds and manual' });
  }
  if (isRaw(canary) && strategy === 'recreate') {
    issues.push({
      path: ['rollout', 'canary'],
      message: 'recreate replaces all replicas at once: remove one of the two',
    });
  }
  return issues;
}

export function everyNodeIssues(service: Raw): readonly RuleIssue[] {
  const { everyNode, replicas, placement } = service;
  if (everyNode !== true) return [];
  const issues: RuleIssue[] = [];
  if (replicas !== undefined) {
    issues.push({
      path: ['replicas'],
      message: 'everyNode decides how many there are: remove one of the two',
    });
  }
  if (isRaw(placement) && placement['spreadBy'] !== undefined) {
    const message = 'everyNode leaves nothing to spread: remove one of the two';
    issues.push({ path: ['placement', 'spreadBy'], message });
  }
  return issues;
}
