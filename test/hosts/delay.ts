// Delay and jitter on the cable of a box, also for kernels without netem: packets take a detour through VDE's wirefilter.
//
//   box ── side bridge ── tap ── vde_switch ── wirefilter ── tap ── bridge

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../e2e/until.ts';
import type { Namespace } from './namespace.ts';

export interface Delay {
  readonly delayMs: number;
  readonly jitterMs: number;
}

export const canDelay = (): boolean =>
  existsSync('/dev/net/tun') &&
  ['vde_switch', 'wirefilter'].every((tool) => spawnSync(tool, ['--help']).error === undefined);

/** Resolves with a function that ends the delay. */
export async function delayPort(options: {
  readonly network: Namespace;
  readonly port: string;
  readonly directory: string;
  readonly delay: Delay;
}): Promise<() => Promise<void>> {
  const { network, port, directory, delay } = options;
  const [side, near, far] = [`${port}-side`, `${port}-near`, `${port}-far`];
  const attach = (link: string, bridge: string): string =>
    network.do('ip', 'link', 'set', link, 'master', bridge, 'up');
  network.do('ip', 'link', 'add', side, 'up', 'type', 'bridge');
  for (const tap of [near, far]) network.do('ip', 'tuntap', 'add', tap, 'mode', 'tap');
  attach(near, side);
  attach(far, 'bridge');
  const hub = join(mkdtempSync(join(directory, 'delay-')), 'hub');
  const stopHub = start(network, ['vde_switch', '--hub', '--tap', near, '--sock', hub]);
  await until('vde_switch listens', () => existsSync(join(hub, 'ctl')));
  const stopFilter = start(network, [
    'wirefilter',
    '-v',
    `${hub}:tap://${far}`,
    '-d',
    `${delay.delayMs}+${delay.jitterMs}`,
  ]);
  await until('the detour forwards packets', () =>
    [near, far].every((tap) => network.do('bridge', 'link', 'show', 'dev', tap).includes('forwarding')),
  );
  attach(port, side);
  return async () => {
    attach(port, 'bridge');
    await stopFilter();
    await stopHub();
    for (const link of [side, near, far]) network.do('ip', 'link', 'delete', link);
  };
}

function start(network: Namespace, command: readonly string[]): () => Promise<unknown> {
  const [program = '', ...args] = [...network.prefix, ...command];
  const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'ignore'] }); // both tools exit when their input ends
  const exited = once(child, 'exit');
  return () => {
    child.kill('SIGKILL');
    return exited;
  };
}
