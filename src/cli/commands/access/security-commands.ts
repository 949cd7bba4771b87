// `orion cert status|rotate` and `orion cluster invite`: certificates of a secure cluster, and join tokens.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { SecurityResponse } from '../../../protocol/api/machines.ts';
import { prepareInstaller } from '../../install/install-line.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import { listViews } from '../inspect/kind-command.ts';

type Machine = SecurityResponse['machines'][number];

const dayOf = (time: string): string => time.slice(0, 10);

const machineColumns: readonly Column<Machine>[] = [
  { title: 'MACHINE', cell: ({ role, name }) => objectName(role, name) },
  { title: 'JOINED', cell: ({ since }) => dayOf(since), leaves: 1 },
  { title: 'EXPIRES', cell: ({ expires }) => dayOf(expires) },
  {
    title: 'AUTHORITY',
    cell: ({ renewed }) => (renewed ? 'current' : 'earlier'),
    tone: ({ renewed }) => (renewed ? 'good' : 'warning'),
  },
];

export class CertStatusCommand extends OutputCommand {
  static override paths = [['cert', 'status']];
  static override usage = {
    category: 'Cluster',
    description: 'Show the certificates of peers, agents and routes.',
    examples: [['Check expiry dates', '$0 cert status']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const client = this.client();
    const security = await client.security();
    const { items } = security.mode === 'open' ? { items: [] } : await client.listAll('certificates');
    const certificates = listViews('Certificate');
    await this.show(
      { ...security, certificates: items },
      {
        table: (response, style) =>
          renderSecurity(response, style) +
          (items.length === 0 ? '' : `\n${certificates.table({ items }, style)}`),
        names: (response) => [...namesIn(response), ...certificates.names({ items })],
      },
    );
  }
}

export class CertRotateCommand extends OutputCommand {
  static override paths = [['cert', 'rotate']];
  static override usage = {
    category: 'Cluster',
    description: 'Replace the CA and the keys that peers share, without interruption.',
    details:
      'Machines get new certificates within about a minute. Tokens, contexts and invitations stay valid. After a leak, follow it with --finish: that drops all earlier keys at once, and revokes unused invitations and every token issued before the last rotation. Your own token is replaced, and stored in your context.',
    examples: [
      ['Start a rotation', '$0 cert rotate'],
      ['Finish after a peer was stolen, or without waiting for offline machines', '$0 cert rotate --finish'],
    ] as [string, string][],
  };

  override cluster = undefined;
  isFinal = Option.Boolean('--finish', false, {
    description: 'Drop the earlier CAs and keys now, and revoke their tokens',
  });

  protected override async run(): Promise<void> {
    const response = await this.client().rotateAuthority({ finish: this.isFinal });
    try {
      const contexts = response.token === undefined ? [] : this.access().replaceToken(response.token);
      for (const context of contexts) this.say(`context ${context} has your new token`);
    } finally {
      // The old token is revoked, so the new one is printed even if it cannot be stored.
      await this.show(response, { table: renderSecurity, names: namesIn });
    }
  }
}

export class ClusterInviteCommand extends OutputCommand {
  static override paths = [['cluster', 'invite']];
  static override usage = {
    category: 'Cluster',
    description: 'Create a token that lets another machine join.',
    details:
      'Prints only the token, or the line of --install, on standard output. It can be used once, within 15 minutes.',
    examples: [
      ['Invite a machine that runs a peer', '$0 cluster invite'],
      ['Invite a machine that has no orion yet', '$0 cluster invite --install'],
      ['Invite a machine that only runs services', '$0 cluster invite --agent'],
      ['Invite a small third machine that only votes', '$0 cluster invite --witness'],
    ] as [string, string][],
  };

  isForAgent = Option.Boolean('--agent', false, { description: 'The machine runs no peer' });
  witness = Option.Boolean('--witness', false, {
    description: 'The machine only votes: it gets no apps or data, and needs no container engine',
  });
  install = Option.Boolean('--install', false, {
    description: 'Print a line that also downloads orion from a peer; it needs sh and curl',
  });

  protected override async run(): Promise<void> {
    if (this.witness && this.isForAgent)
      throw new OrionError(
        'USAGE',
        'a witness votes, and an agent alone does not: leave --agent or --witness out',
      );
    const client = this.client();
    const response = this.witness
      ? await client.invite({ role: 'peer', witness: true })
      : await client.invite({ role: this.isForAgent ? 'agent' : 'peer' });
    if (this.install) {
      const { command, architectures } = await prepareInstaller(client, this.context.programs.mainFile);
      const line = `${command} ${response.token}`;
      await this.show({ ...response, line }, { table: () => `${line}\n`, names: () => [line] });
      return this.say(
        `Run it on the other machine (Linux on ${architectures.join(' or ')}), within 15 minutes.`,
      );
    }
    await this.show(response, {
      table: ({ token }) => `${token}\n`,
      names: ({ token }) => [token],
    });
    this.say(`On the other machine: orion cluster join ${response.token}`);
  }
}

const namesIn = ({ machines }: SecurityResponse): readonly string[] =>
  machines.map(({ role, name }) => objectName(role, name));

function renderSecurity(
  { mode, authorities, machines, token, unsignedAddresses }: SecurityResponse,
  style: TableStyle,
): string {
  if (mode === 'open')
    return 'This cluster is insecure: nothing is encrypted, and there are no certificates.\n';
  const [current, ...earlier] = authorities.toReversed();
  const lines = [
    `authority ${current?.fingerprint.slice(0, 16) ?? 'not known yet'}, valid until ${dayOf(current?.expires ?? '')}`,
  ];
  if (earlier.length > 0) {
    const late = machines.filter(({ renewed }) => !renewed).length;
    lines.push(`the cluster waits for ${late} of ${machines.length} machines before it drops the earlier CA`);
  }
  if (unsignedAddresses !== undefined)
    lines.push(
      `browsers and curl refuse ${unsignedAddresses.join(', ')}, for which this CA cannot sign: run \`orion cert rotate\`, and import the new CA`,
    );
  if (token !== undefined) lines.push(`earlier access tokens are revoked; yours is now ${token}`);
  return `${renderTable(machineColumns, machines, style)}\n${lines.join('\n')}\n`;
}
