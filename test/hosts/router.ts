// A home router for a test network: the default gateway of its machines, with Linux's ARP cache, forwarded ports, and a client behind it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from './box.ts';
import type { Hosts } from './hosts.ts';
import { Namespace } from './namespace.ts';

/** Free in every test network. */
export const sharedAddress = '10.218.200.10';

/** In the other half of the range for tests. */
const [outerAddress, clientAddress] = ['198.19.0.1', '198.19.0.2'];

export interface VisitorOptions {
  readonly port: number;
  readonly everyMs: number;
  /** Within each request, which keeps its connection open. */
  readonly pauseMs: number;
  readonly timeoutMs: number;
}

export interface Visit {
  readonly beginMs: number;
  readonly endMs: number;
  /** Absent: status 200. */
  readonly error?: string | undefined;
}

export class Router {
  readonly box: Box;
  readonly #outside: Namespace;

  private constructor(box: Box, outside: Namespace) {
    this.box = box;
    this.#outside = outside;
  }

  /** On the host named `router`. */
  static async start(hosts: Hosts): Promise<Router> {
    const box = hosts.box('router');
    const outside = await Namespace.start();
    box.inside.wire('wan', outside);
    for (const [side, device, address] of [
      [box.inside, 'wan', outerAddress],
      [outside, 'eth0', clientAddress],
    ] as const) {
      side.do('ip', 'address', 'add', `${address}/24`, 'dev', device);
      side.do('ip', 'link', 'set', device, 'up');
    }
    box.inside.do('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    for (const { inside } of hosts.boxes.filter((one) => one !== box))
      inside.do('ip', 'route', 'add', 'default', 'via', box.address);
    return new Router(box, outside);
  }

  /** `target`: ADDRESS:PORT. */
  forward(port: number, target: string): void {
    const rule = `iifname wan tcp dport ${port} dnat to ${target}`;
    this.box.inside.do(
      'nft',
      `table ip router { chain ports { type nat hook prerouting priority -100; ${rule}; }; }`,
    );
  }

  /** Sends requests from outside to a forwarded port. The returned function stops that, and waits for the open ones. */
  visit(options: VisitorOptions, onVisit: (visit: Visit) => void): () => Promise<void> {
    const program = join(projectRoot, 'dist/test/hosts/visitor-main.js');
    const order = JSON.stringify({ ...options, host: outerAddress });
    const [command, ...args] = [...this.#outside.prefix, process.execPath, program, order];
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    const closed = once(child, 'close');
    createInterface(child.stdout).on('line', (line) => onVisit(JSON.parse(line) as Visit));
    return async () => {
      child.stdin.end();
      await closed;
    };
  }

  close(): Promise<void> {
    return this.#outside.close();
  }
}

/** As its kernel has it. */
export const hasAddress = ({ inside }: Box, address = sharedAddress): boolean =>
  inside.do('ip', '-oneline', 'address', 'show', 'to', address) !== '';
