// `orion token create|ls|revoke`, `orion whoami`: access to a secure cluster.

import { Option } from 'clipanion';
import { randomBytes } from 'node:crypto';
import type { OidcAccount } from '../../../features/oidc/schema.ts';
import { parseLifetime } from '../../../lib/duration.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { KeyLimits } from '../../../model/security/key-limits.ts';
import { type TokenRole, tokenRoles } from '../../../model/security/roles.ts';
import type { RememberedDevice } from '../../../protocol/api/tokens.ts';
import { roleTexts } from '../../../views/role-texts.ts';
import { printable } from '../../../views/text.ts';
import { dayText } from '../../../views/time.ts';
import { parseCount } from '../../arguments.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type Column, renderTable } from '../../output/table.ts';
import { KindCommand } from '../inspect/kind-command.ts';

const category = 'Access';

export const rolesHelp = (roles: readonly TokenRole[]): string =>
  roles.map((role) => `${role}: ${roleTexts[role]}`).join('\n\n');

export function parseRole<Role extends TokenRole>(text: string, roles: readonly Role[]): Role {
  const role = roles.find((one) => one === text);
  if (role === undefined)
    throw new OrionError('USAGE', `--role is one of ${roles.join(', ')}, not "${text}"`);
  return role;
}

const deviceColumns: readonly Column<RememberedDevice>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'TOKEN', cell: ({ token }) => token },
  {
    title: 'DEVICE',
    cell: ({ browser, endsAt }) => (endsAt === undefined ? browser : `${browser}, by QR code`),
  },
  { title: 'ADDED', cell: ({ createdAt }) => dayText(createdAt) },
  { title: 'USED', cell: ({ usedAt }) => dayText(usedAt) },
];

const accountColumns: readonly Column<OidcAccount>[] = [
  { title: 'EMAIL', cell: ({ email }) => email },
  { title: 'USER', cell: ({ username = '' }) => username },
  { title: 'SUBJECT', cell: ({ subject }) => printable(subject) },
  { title: 'BOUND', cell: ({ boundAt }) => dayText(boundAt) },
];

export class TokenCreateCommand extends OutputCommand {
  static override paths = [['token', 'create']];
  static override usage = {
    category,
    description: 'Create an access token and print it.',
    details: `The token is shown only once: keep it in a safe place.\n\n${rolesHelp(tokenRoles)}`,
    examples: [
      ['For a CI job, valid for 30 days', '$0 token create --role developer --name ci --ttl 30d'],
      [
        'A key for one model',
        '$0 token create --role model --name notes --models qwen3-8b --tokens-per-day 200000',
      ],
    ] as [string, string][],
  };

  role = Option.String('--role', {
    required: true,
    description: `Role of the token: ${tokenRoles.join(', ')}`,
  });
  name = Option.String('--name', {
    description: 'Name shown in the audit log (default: the role and a number)',
  });
  ttl = Option.String('--ttl', {
    description: 'How long it is valid: 12h, 30d, 1y (default: until it is revoked)',
  });
  models = Option.Array('--models', {
    description: 'Role model: the models that it may request, as A,B (default: all)',
  });
  requestsPerMinute = Option.String('--requests-per-minute', {
    description: 'Role model: its request limit at each node',
  });
  tokensPerDay = Option.String('--tokens-per-day', {
    description: 'Role model: its limit of input and output tokens per UTC day',
  });

  protected override async run(): Promise<void> {
    const role = parseRole(this.role, tokenRoles);
    const name = this.name ?? `${role}-${randomBytes(3).toString('hex')}`;
    const ttlSeconds = this.ttl === undefined ? undefined : parseLifetime(this.ttl, '--ttl');
    const limits = this.#limits();
    if (role !== 'model' && Object.keys(limits).length > 0)
      throw new OrionError('USAGE', '--models, --requests-per-minute and --tokens-per-day need --role model');
    const created = await this.client().createToken({
      name,
      role,
      ...limits,
      ...(ttlSeconds !== undefined && { ttlSeconds }),
    });
    await this.show(created, {
      table: ({ token }) => `${token}\n`,
      names: () => [objectName('token', name)],
    });
  }

  #limits(): KeyLimits {
    const { models, requestsPerMinute: rate, tokensPerDay: tokens } = this;
    return {
      ...(models !== undefined && { models: models.flatMap((list) => list.trim().split(/\s*,\s*/)) }),
      ...(rate !== undefined && { requestsPerMinute: parseCount(rate, '--requests-per-minute', 1) }),
      ...(tokens !== undefined && { tokensPerDay: parseCount(tokens, '--tokens-per-day', 1) }),
    };
  }
}

export class TokenListCommand extends KindCommand {
  static override paths = [['token', 'ls']];
  static override usage = {
    category,
    description: 'List access tokens: names, roles and when they expire.',
  };

  listsDevices = Option.Boolean('--devices', false, {
    description: 'List the remembered devices and phones of your token instead; as admin, of all tokens',
  });
  listsAccounts = Option.Boolean('--accounts', false, {
    description: 'List the accounts of single sign-on to which emails are bound instead',
  });

  protected override async run(): Promise<void> {
    if (!this.listsDevices && !this.listsAccounts) return this.showAll('Token');
    if (this.watch || Object.keys(this.selectors()).length > 0)
      throw new OrionError('USAGE', '--devices and --accounts take neither --watch nor a selector');
    return this.listsDevices ? this.#showDevices() : this.#showAccounts();
  }

  async #showAccounts(): Promise<void> {
    const items = await this.client().accounts();
    await this.show(
      { items },
      {
        table: (_, style) => (items.length === 0 ? '' : renderTable(accountColumns, items, style)),
        names: () => items.map(({ email }) => email),
      },
    );
    if (items.length === 0 && this.showsTable) this.say('no email is bound to an account');
  }

  async #showDevices(): Promise<void> {
    const items = await this.client().devices();
    await this.show(
      { items },
      {
        table: (_, style) => (items.length === 0 ? '' : renderTable(deviceColumns, items, style)),
        names: () => items.map(({ id }) => `device/${id}`),
      },
    );
    if (items.length === 0 && this.showsTable) this.say('there are no remembered devices');
  }
}

export class TokenRevokeCommand extends OutputCommand {
  static override paths = [['token', 'revoke']];
  static override usage = {
    category,
    description: 'Revoke an access token. Connected peers refuse it from then on.',
  };

  name = Option.String({ name: 'NAME' });
  isDevice = Option.Boolean('--device', false, {
    description: 'NAME is the id of a remembered device or a phone: revoke only that',
  });
  isAccount = Option.Boolean('--account', false, {
    description: 'NAME is an email of single sign-on: bind it to the next account that logs in with it',
  });

  protected override async run(): Promise<void> {
    if (this.isAccount) {
      await this.client().unbindAccount(this.name);
      return this.showOutcome(
        { kind: 'Account', name: this.name, action: 'revoked' },
        [`account/${this.name}`],
        'revoked',
      );
    }
    if (!this.isDevice) return this.deleteObject('Token', this.name, 'revoked');
    const id = this.name.replace(/^device\//, '');
    await this.client().revokeDevice(id);
    await this.showOutcome({ kind: 'Device', name: id, action: 'revoked' }, [`device/${id}`], 'revoked');
  }
}

export class WhoAmICommand extends OutputCommand {
  static override paths = [['whoami']];
  static override usage = {
    category,
    description: 'Print your name and role in the cluster.',
  };

  protected override async run(): Promise<void> {
    await this.show(await this.client().whoami(), {
      table: ({ name, role }) => `${name} (${role})\n`,
      names: ({ name }) => [name],
    });
  }
}
