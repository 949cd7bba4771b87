// Which clients the proxy admits to a service with several replicas, under firewall rules that only a kernel can apply.

import { expect, test } from 'vitest';
import type { Firewall } from '../../src/model/network/port-facts-schema.ts';
import { admits } from '../../src/proxy/restricted-ports.ts';
import { NetworkTable } from '../../src/proxy/table.ts';

const clients = { laptop: '192.168.1.20', visitor: '203.0.113.7' };

/** Those of the node `a`. The node `b` has the rules, and runs a replica. */
function admittedBy(rules: readonly string[]): readonly string[] {
  const firewall: Firewall = {
    chain: 'DOCKER-USER',
    rules: rules.map((rule) => `-A DOCKER-USER ${rule}`),
    links: [{ device: 'eth0', address: '192.168.1.6', clients: '0.0.0.0/0' }],
  };
  const table = new NetworkTable();
  table.update('a', {
    version: { epoch: 1, term: 1, version: 1 },
    complete: true,
    rows: {
      'ports/all': { addresses: {}, nodes: { b: { firewall } } },
      'service/web': {
        ports: [{ name: 'http', protocol: 'tcp', port: 8_080, publish: 8_080, target: 80 }],
        replicas: ['a', 'b'].map((node, index) => ({ id: node, index, revision: 1, node, ports: {} })),
      },
    },
  });
  return Object.entries(clients).flatMap(([name, remoteAddress]) =>
    admits(table, ['a'], { service: 'web', port: 'http' }, { remoteAddress, localAddress: '192.168.1.5' })
      ? name
      : [],
  );
}

test.each([
  [['-m set ! --match-set friends src -j DROP'], []],
  [['-m recent ! --rcheck --name knocked --mask 255.255.255.255 --rsource -j DROP'], []],
  [['-s 192.168.1.0/24 -j RETURN', '-m geoip ! --source-country DE -j DROP'], ['laptop']],
  [['-m set --match-set friends src -j RETURN', '! -s 192.168.1.0/24 -j DROP'], ['laptop']],
])('the rules %j admit only listed clients, so only %j pass', (rules, expected) => {
  expect(admittedBy(rules)).toEqual(expected);
});

test.each([
  [['-m set --match-set crowdsec-blacklists src -j DROP']],
  [['-m set ! --match-set friends src -m geoip --source-country DE -j DROP']],
  [['-m limit --limit 10/sec --limit-burst 20 -j RETURN', '-j DROP']],
  [['-m hashlimit --hashlimit-upto 5/sec --hashlimit-mode srcip --hashlimit-name web -j RETURN', '-j DROP']],
  [['-m connlimit --connlimit-above 50 --connlimit-mask 32 --connlimit-saddr -j REJECT']],
  [['-j NFQUEUE --queue-num 0']],
])('the rules %j only ban, and leave the port open', (rules) => {
  expect(admittedBy(rules)).toEqual(['laptop', 'visitor']);
});
