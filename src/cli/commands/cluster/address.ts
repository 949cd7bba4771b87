// `orion address set`, `unset` and `keep`: the shared address of the cluster, and the addresses of its nodes.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { nameOfMain, problemsOf } from '../../../model/network/kept-address.ts';
import { addressName } from '../../../model/network/shared-address.ts';
import type { SharedAddress } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { printable } from '../../../views/text.ts';
import { objectName } from '../../kinds.ts';
import { ClientCommand, OutputCommand } from '../../orion-command.ts';
import { observe } from '../inspect/observe.ts';

/** Nodes may have to start their proxies first. */
const waitMs = 30_000;
/** Nodes check whether they can stand in within 3 s. */
const keepWaitMs = 10_000;

export class AddressSetCommand extends OutputCommand {
  static override paths = [['address', 'set']];
  static override usage = {
    category: 'Cluster',
    description: 'Give the cluster one IP address that follows a healthy node.',
    details:
      "The address serves routes, published ports, the API and the dashboard. Choose a free IPv4 address in the machines' network, outside the router's DHCP range. The command waits until a node holds it.",
    examples: [
      ['Set the address', '$0 address set 192.168.1.10'],
      [
        'For a router that forwards ports to a device, not to an address',
        '$0 address set 192.168.1.10 --own-mac',
      ],
    ] as [string, string][],
  };

  address = Option.String({ name: 'ADDRESS' });
  device = Option.String('--interface', {
    description: 'Network interface (default: the one in that network)',
  });
  ownMac = Option.Boolean('--own-mac', false, { description: 'Move a MAC address with it; needs Ethernet' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const set = await client.setAddress({
      address: this.address,
      interface: this.device,
      ownMac: this.ownMac,
    });
    const address = await this.#untilActive(client, set);
    const { state, holder, problems } = address.status;
    for (const [node, problem] of Object.entries(problems))
      this.context.stderr.write(`warning: ${node} cannot hold it: ${printable(problem)}\n`);
    if (state !== 'active') {
      const hint = 'It stays set: `orion describe address/shared` shows its state.';
      throw new OrionError('CONFLICT', `No node holds ${this.address} yet. ${hint}`);
    }
    await this.show(address, {
      table: () => `${this.address} is on ${holder}\n`,
      names: () => [objectName('Address', addressName)],
    });
  }

  /** Its last state, if the time is up first. */
  async #untilActive(client: OrionClient, set: SharedAddress): Promise<SharedAddress> {
    let address = set;
    const say = (text: string): void => void this.context.stderr.write(`${text}\n`);
    for await (const objects of observe(client, ['Address'], { signal: AbortSignal.timeout(waitMs), say })) {
      address = objects.get('Address', addressName) ?? address;
      if (address.status.state === 'active') break;
    }
    return address;
  }
}

export class AddressKeepCommand extends ClientCommand {
  static override paths = [['address', 'keep']];
  static override usage = {
    category: 'Cluster',
    description: "Let another node answer at a node's address while that node is down.",
    details:
      "It serves published ports and routes there, and gives way to any device that has the address. `orion adopt` turns this on for its machine, and so does a port that names a node's address, unless you have turned it off.",
    examples: [
      ['Keep the address of a node', '$0 address keep nas'],
      ['Let it end with its machine', '$0 address keep nas --off'],
    ] as [string, string][],
  };

  node = Option.String({ name: 'NODE' });
  off = Option.Boolean('--off', false, { description: 'Stop keeping it' });

  protected override async run(): Promise<void> {
    const { node, off } = this;
    const client = this.client();
    await client.keepAddress(node, { off });
    if (off) return this.print(`the address of ${node} is not kept\n`);
    const address = await this.#untilSettled(client);
    if (address === undefined) return this.print(`the address of ${node} is kept\n`);
    const { holder, standby } = address.status;
    const [next = holder] = holder === undefined ? standby : [];
    if (next === undefined)
      for (const problem of problemsOf(address))
        this.context.stderr.write(`warning: ${printable(problem)}\n`);
    const outcome =
      next === undefined ? 'no other node can answer at it yet' : `${next} answers while ${node} is down`;
    this.print(`${address.spec.address} is kept: ${outcome}\n`);
  }

  /** Waits until a node can stand in, or all have said why they cannot. Its last state, if the time is up first. */
  async #untilSettled(client: OrionClient): Promise<SharedAddress | undefined> {
    let address: SharedAddress | undefined;
    const say = (text: string): void => void this.context.stderr.write(`${text}\n`);
    const signal = AbortSignal.timeout(keepWaitMs);
    const others = workersOf((await client.listAll('nodes')).items).filter(
      ({ metadata, status }) => metadata.name !== this.node && status.state === 'ready',
    );
    for await (const objects of observe(client, ['Address'], { signal, say })) {
      address = objects.get('Address', nameOfMain(this.node));
      const { state, holder, standby = [], problems = {} } = address?.status ?? {};
      const isAnswered = others.every(({ metadata }) => metadata.name in problems);
      if (state === 'off' || holder !== undefined || standby.length > 0 || isAnswered) break;
    }
    return address;
  }
}

export class AddressUnsetCommand extends ClientCommand {
  static override paths = [['address', 'unset']];
  static override usage = {
    category: 'Cluster',
    description: 'Remove the shared address.',
    details: 'Its connections end. Each node keeps serving at its own address.',
  };

  protected override async run(): Promise<void> {
    try {
      await this.client().delete('addresses', addressName);
      this.print('the shared address is unset\n');
    } catch (error) {
      if (!isOrionError(error, 'NOT_FOUND')) throw error;
      this.print('no shared address is set\n');
    }
  }
}
