// `orion cluster lock`: converts an insecure cluster to a secure one without downtime.

import { Option } from 'clipanion';
import { randomBytes } from 'node:crypto';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import { newRecoveryKey } from '../../../platform/pki/recovery-key.ts';
import type { SecurityResponse } from '../../../protocol/api/machines.ts';
import { confirm } from '../../confirm.ts';
import { caIn } from '../../connection/credentials.ts';
import { keepAccess } from '../../connection/keep-access.ts';
import { objectName } from '../../kinds.ts';
import { ClientCommand } from '../../orion-command.ts';

const pollMs = 500;

export class ClusterLockCommand extends ClientCommand {
  static override paths = [['cluster', 'lock']];
  static override usage = {
    category: 'Cluster',
    description: 'Enable TLS and authentication without downtime.',
    details:
      'Peers and agents get certificates, and you get a recovery key and an admin token. Every port accepts both plain text and TLS until you run the command with --finish.',
    examples: [
      ['Start the conversion', '$0 cluster lock'],
      ['Finish once every client has a token', '$0 cluster lock --finish'],
    ] as [string, string][],
  };

  override cluster = undefined;
  isFinal = Option.Boolean('--finish', false, { description: 'Stop accepting plain text' });
  isYes = Option.Boolean('--yes', false, {
    description: 'Do not ask before disconnecting machines that still use plain text',
  });

  protected override async run(): Promise<void> {
    await (this.isFinal ? this.#finish() : this.#begin());
  }

  async #begin(): Promise<void> {
    const client = this.client();
    const recovery = newRecoveryKey();
    try {
      await client.lock({ recoveryKey: recovery.publicKey });
    } catch (error) {
      if (isOrionError(error, 'OUTCOME_UNKNOWN', 'UNREACHABLE')) {
        this.say(
          'If `orion cluster status` says that the cluster is being locked, this is its recovery key:',
        );
        this.print(`${recovery.text}\n`);
      }
      throw error;
    }
    this.print(
      `Recovery key: ${recovery.text}\nWrite it down. It decrypts the keys in a backup, and cannot be shown again.\n\n`,
    );
    await this.#follow(client, 'peer');
    const { token } = await client.createToken({
      name: `admin-${randomBytes(3).toString('hex')}`,
      role: 'admin',
    });
    const ca = caIn(token);
    const { name, peers } = await client.cluster();
    const context = this.access().context ?? name;
    const urls = peers.map(({ api }) => new URL(api).origin);
    const credentials = { token, ...(ca !== undefined && { ca }) };
    keepAccess(context, { peers: urls, credentials }, this.context.env);
    this.print(
      `Context ${context} has an admin token. Give other people and programs their own: orion token create --role ROLE\n`,
    );
    const plain = await this.#follow(client, 'agent');
    if (plain.length > 0) this.say(`without a certificate: ${namesOf(plain)}`);
    this.print('Plain text is still accepted. To end it: orion cluster lock --finish\n');
  }

  /**
   * Waits until every eligible machine with this role has a certificate. Returns the machines without one.
   */
  async #follow(client: OrionClient, awaited: 'peer' | 'agent'): Promise<SecurityResponse['plain']> {
    let reported = 0;
    for (;;) {
      const { mode, plain } = await client.security();
      const left = plain.filter(({ role, isComing }) => isComing && role === awaited).length;
      if (left === 0 && mode !== 'open') return plain; // open: this peer is behind
      if (left !== reported) this.say(`${awaited}s that wait for a certificate: ${left}`);
      reported = left;
      await sleep(pollMs);
    }
  }

  async #finish(): Promise<void> {
    const client = this.client();
    if (!this.access().hasToken) {
      const hint = 'use the context that `orion cluster lock` made, or `orion login URL`';
      throw new OrionError('USAGE', `you have no token here, and would be locked out: ${hint}`);
    }
    const { plain } = await client.security();
    if (plain.length > 0 && !this.isYes) {
      await confirm(
        this.context,
        `these machines will be disconnected and must join again: ${namesOf(plain)}`,
      );
    }
    await client.lock({ finish: true, force: plain.length > 0 });
    this.print('The cluster is locked: plain text is refused on every port.\n');
  }
}

const namesOf = (plain: SecurityResponse['plain']): string =>
  plain.map(({ role, name, reason }) => `${objectName(role, name)} (${reason})`).join(', ');
