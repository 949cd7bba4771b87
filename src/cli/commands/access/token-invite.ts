// `orion token invite`: a link that logs another person in to the dashboard.

import { Option } from 'clipanion';
import { parseLifetime } from '../../../lib/duration.ts';
import { roles } from '../../../model/security/roles.ts';
import { remoteOrigins } from '../../../views/dashboard-origins.ts';
import { invitationNotes } from '../../../views/invitation-notes.ts';
import { lastingOrigins } from '../../connection/dashboard-origin.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { parseRole, rolesHelp } from './token.ts';

export class TokenInviteCommand extends OutputCommand {
  static override paths = [['token', 'invite']];
  static override usage = {
    category: 'Access',
    description: 'Print a link that logs a browser in as NAME, once and within a day.',
    details:
      'It creates the token NAME. For a NAME that was invited before, with the same role, the link logs in another device, and replaces an unused link. ' +
      `\`orion token revoke NAME\` ends the link and all its logins.\n\n${rolesHelp(roles)}`,
    examples: [['Let someone see the dashboard', '$0 token invite alice --role readonly']] as [
      string,
      string,
    ][],
  };

  name = Option.String({ name: 'NAME' });
  role = Option.String('--role', { required: true, description: `Role of the token: ${roles.join(', ')}` });
  ttl = Option.String('--ttl', {
    description: 'How long a new token is valid: 12h, 30d, 1y (default: until it is revoked)',
  });

  protected override async run(): Promise<void> {
    const { name } = this;
    const role = parseRole(this.role, roles);
    const ttlSeconds = this.ttl === undefined ? undefined : parseLifetime(this.ttl, '--ttl');
    const client = this.client();
    const lasting = await lastingOrigins(client);
    const link = await client.inviteUser({ name, role, ttlSeconds });
    const origins = remoteOrigins([...lasting, ...client.clusterPeers, ...client.peers]);
    const [origin = client.peers[0]?.replace(/^http:/, 'https:'), ...others] = origins;
    const url = `${origin}${link.path}`;
    await this.show({ url, ...link }, { table: () => `${url}\n`, names: () => [objectName('token', name)] });
    for (const note of invitationNotes(name, link, origins)) this.say(note);
    if (others.length > 0)
      this.say(`If ${name} cannot reach ${origin}, replace it with ${others.join(' or ')}.`);
  }
}
