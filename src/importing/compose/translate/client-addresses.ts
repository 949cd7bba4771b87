// Warns about programs that depend on the client's address. Docker keeps that address for a published port, and orion's proxy does not.

import { imageNameOf, type Member } from './app.ts';

interface Kind {
  /** What the program needs the address for. */
  readonly use: string;
  /** Short names. */
  readonly images: RegExp;
  /** Ports in the container, any of which shows this kind. */
  readonly ports: readonly string[];
  readonly hint: string;
}

const onHost =
  'To keep it, write "network_mode: host" instead of its ports; it then answers only on its own node';
const withProtocol = `${onHost}. Or turn on the PROXY protocol in the program, and set "proxyProtocol: true" on its ports in the result of orion import`;

const dns: Kind = {
  use: 'rules, limits and statistics per client of a DNS server',
  images: /^(?:pi-?hole|adguardhome|blocky|unbound|dnsmasq|bind9?|coredns|dns-server|pdns-.*)/,
  ports: ['53/udp', '853/tcp'],
  hint: onHost,
};

const kinds: readonly Kind[] = [
  {
    use: 'DHCP, whose broadcasts do not arrive either',
    images: /dhcp/,
    ports: ['67/udp', '547/udp'],
    hint: onHost,
  },
  dns,
  {
    use: 'relay rules, SPF and spam checks of a mail server. One that trusts private addresses becomes an open relay',
    images: /^(?:(?:docker-)?mailserver|postfix|exim4?|dovecot|stalwart|mail-server|maddy|poste\.io)$/,
    ports: ['25/tcp', '465/tcp', '587/tcp'],
    hint: withProtocol,
  },
  {
    use: 'access lists, limits and logs of a reverse proxy',
    images: /^(?:traefik|caddy.*|haproxy|envoy|nginx-proxy.*|npmplus|swag|zoraxy|bunkerweb)$/,
    ports: [],
    hint: `${withProtocol}. orion's routes pass it on as X-Forwarded-For`,
  },
  {
    use: 'the peers of a tracker, or of a STUN, TURN, SIP or RADIUS server',
    images: /^(?:opentracker|chihaya|torrust-tracker|coturn|asterisk|freeswitch|freeradius.*)$/,
    ports: ['6969/tcp', '6969/udp', '3478/udp', '5060/udp', '1812/udp'],
    hint: onHost,
  },
];

const isOfKind = (member: Member, { images, ports }: Kind): boolean =>
  images.test(imageNameOf(member)) ||
  member.ports.some(({ target, protocol = 'tcp' }) => ports.includes(`${target}/${protocol}`));

export const isDnsOrVpn = (member: Member): boolean =>
  isOfKind(member, dns) || /wireguard|wg-easy|openvpn|dnscrypt|cloudflared/.test(imageNameOf(member));

export function checkClientAddresses(member: Member): void {
  const { draft, ports } = member;
  if (/^(?:fail2ban|crowdsec)$/.test(imageNameOf(member))) {
    draft.say(
      'It bans by the client\'s address, but behind a published port, logs have that of orion\'s proxy. Read X-Forwarded-For behind a route, or give the watched service "network_mode: host".',
    );
  }
  const open = ports.filter(
    ({ publish, address = '' }) => publish !== undefined && !/^(?:127\.|::1$)/.test(address),
  );
  const kind = open.length === 0 ? undefined : kinds.find((one) => isOfKind({ ...member, ports: open }, one));
  if (kind !== undefined)
    draft.say(
      `It sees orion's proxy instead of the client's address, which matters for ${kind.use}. ${kind.hint}.`,
      'ports',
    );
}
