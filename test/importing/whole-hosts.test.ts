// What whole Docker hosts have: monitors, shares, options of mounts, and devices that an app can do without.

import { describe, expect, test } from 'vitest';
import { obstacleToTrial } from '../../src/features/updates/trial-plan.ts';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import { stackFactsOf } from '../../src/model/network/stack-facts.ts';
import type { Node, Service } from '../../src/model/objects.ts';
import { countForgone, missingDevices } from '../../src/model/scheduling/devices.ts';
import { askedPaths, reportedPaths, requiredPaths } from '../../src/model/scheduling/paths.ts';
import { privilegeOf } from '../../src/model/security/privileges.ts';
import { programUses } from '../../src/model/security/secret-uses.ts';
import { dataMountsOf } from '../../src/model/services/binding.ts';
import { appOf, ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

/** A cluster in which `running` has been started. */
function clusterWith(running?: ComposeApp, { isAdmin = true } = {}): Cluster {
  const services = (running?.manifest.services ?? []).map(
    ({ name, labels, spec }) => ({ metadata: { name, labels, owner: 'app' }, spec, status: {} }) as Service,
  );
  return {
    isSecure: true,
    settings: new Set(),
    volumes: new Set(),
    mountSources: new Set(),
    localNodes: { kind: 'all' },
    data: dataFactsOf({ voters: 3, services, volumes: [] }),
    stacks: stackFactsOf({ isAdmin, routes: [] }, services, []),
  };
}

const adapted = (services: object): ComposeApp =>
  new ComposeApp(
    folderWith({ 'compose.yaml': JSON.stringify({ services }) }),
    { adapts: true },
    clusterWith(),
  );

describe('everyNode', () => {
  const monitor = {
    image: 'henrygd/beszel-agent',
    volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro'],
  };
  const everywhere = { 'x-orion': { everyNode: true } };

  test('the service leaves the app and its networks, and its paths stay directories', () => {
    const app = appOf(
      {
        agent: {
          ...monitor,
          ...everywhere,
          volumes: ['/srv/agent:/data'],
          networks: ['edge'],
          expose: ['80'],
        },
        hub: { links: ['agent'] },
      },
      { networks: { edge: { external: true } } },
      clusterWith(),
    );
    expect(app.edits).toEqual([]);
    expect(app.service('agent').everyNode).toBe(true);
    expect([app.service('agent').app, app.service('agent').networks]).toEqual([undefined, undefined]);
    expect(app.service('hub')).toMatchObject({ app: 'app', dependsOn: ['app-agent'] });
    expect(app.service('hub').restartWith).toBeUndefined();
    expect(app.data.paths).toMatchObject([{ obstacle: 'a service has it on every node' }]);
  });

  test('its volume becomes a directory of each node, unless the rest of the app uses it', () => {
    const agent = { ...monitor, ...everywhere, volumes: ['history:/var/lib/agent'] };
    const top = { volumes: { history: {} } };
    const app = appOf({ agent }, top, clusterWith());
    expect(app.edits).toEqual([]);
    expect(app.service('agent').mounts).toEqual([{ source: '/srv/app-history', target: '/var/lib/agent' }]);
    const shared = appOf({ agent, hub: { volumes: ['history:/data'] } }, top, clusterWith());
    expect(shared.edits.join()).toContain('a volume is on one node');
  });

  test('it is offered for a monitor, until the file decides', () => {
    const isOffered = (service: object): boolean =>
      appOf({ service }).summary.join().includes('everyNode: true');
    const declined = { ...monitor, 'x-orion': { everyNode: false } };
    expect([monitor, declined, { ...monitor, image: 'traefik' }].map(isOffered)).toEqual([
      true,
      false,
      false,
    ]);
  });

  test('an adapted monitor stays on every node until the file says otherwise', () => {
    const agent = { ...monitor, network_mode: 'host' };
    const first = adapted({ agent, other: monitor });
    expect([first.service('agent').everyNode, first.service('other').everyNode]).toEqual([true, undefined]);
    expect(appOf({ agent }, {}, clusterWith(first)).service('agent')).toEqual(first.service('agent'));
    const declined = { agent: { ...agent, 'x-orion': { everyNode: false } } };
    expect(appOf(declined, {}, clusterWith(first)).service('agent').app).toBe('app');
  });

  test('it cannot share a namespace', () => {
    expect(() => appOf({ vpn: everywhere, web: { network_mode: 'service:vpn' } })).toThrow(
      'namespace with web',
    );
  });
});

const asDeveloper = clusterWith(undefined, { isAdmin: false });

const permitted = { directories: ['/srv', '/mnt'], inherited: [] };

describe('shares', () => {
  const volumes = {
    films: { driver_opts: { type: 'cifs', o: 'password=hunter,,2,user=me', device: '//nas/films' } },
    music: { driver_opts: { type: 'nfs', o: 'addr=192.0.2.20', device: ':/music' } },
  };
  const part = {
    type: 'volume',
    source: 'music',
    target: '/jazz',
    volume: { subpath: 'jazz', nocopy: true },
  };
  const appIn = (cluster: Cluster): ComposeApp =>
    appOf({ web: { volumes: ['films:/films:ro', part] } }, { volumes }, cluster);

  test('the engine mounts them for an admin, and the password is a secret', () => {
    const app = appIn(clusterWith());
    const spec = app.service('web');
    const password = 'app-volume-films-password';
    expect(spec.container?.shares).toEqual([
      { type: 'cifs', device: '//nas/films', options: 'user=me', password, target: '/films', readOnly: true },
      { type: 'nfs', device: ':/music/jazz', options: 'addr=192.0.2.20', target: '/jazz', noCopy: true },
    ]);
    expect([app.summary, app.stored]).toEqual([[], [{ kind: 'secret', name: password, data: 'hunter,2' }]]);
    expect(app.text).not.toContain('hunter');
    expect(programUses(spec)).toHaveLength(1);
    expect(privilegeOf(spec, permitted)).toEqual(['sets-option', 'shares']);
    expect(appIn(clusterWith(app)).service('web')).toEqual(spec);
  });

  test('otherwise the user mounts them, also after a start by an admin', () => {
    const app = appIn(asDeveloper);
    expect(app.service('web').mounts).toMatchObject([
      { source: '/mnt/app-films' },
      { source: '/mnt/app-music/jazz' },
    ]);
    expect(app.edits.join()).toContain('mount -t cifs');
    expect(app.text).not.toContain('hunter');
    expect(appIn(clusterWith(app)).service('web')).toEqual(app.service('web'));
  });
});

describe('options of bind mounts', () => {
  const long = {
    type: 'bind',
    source: '/mnt/cloud',
    target: '/c',
    bind: { propagation: 'rshared', selinux: 'z' },
  };
  const appIn = (cluster: Cluster): ComposeApp =>
    appOf({ web: { volumes: ['/srv/a:/a:ro,Z', '/srv/b:/b:rslave', long] } }, {}, cluster);

  test('they are passed on for an admin', () => {
    const app = appIn(clusterWith());
    const spec = app.service('web');
    expect(spec.mounts).toEqual([
      { source: '/srv/a', target: '/a', readOnly: true, relabel: 'private' },
      { source: '/srv/b', target: '/b', propagation: 'rslave' },
      { source: '/mnt/cloud', target: '/c', relabel: 'shared', propagation: 'rshared' },
    ]);
    expect(app.summary.join()).not.toContain('Left out');
    expect(app.data.paths.at(-1)?.obstacle).toBe('other mounts propagate through it');
    expect(privilegeOf(spec, permitted)).toEqual(['mounts-with-options', '/srv/a']);
    expect(appIn(clusterWith(app)).service('web')).toEqual(spec);
  });

  test('otherwise they are left out, also after a start by an admin', () => {
    const app = appIn(asDeveloper);
    expect(privilegeOf(app.service('web'), permitted)).toBeUndefined();
    expect(app.summary.join()).toContain('Left out: volumes.');
    expect(appIn(clusterWith(app)).service('web')).toEqual(app.service('web'));
  });
});

describe('optional devices and paths', () => {
  const tv = { image: 'app:1', devices: ['/dev/dri/renderD128', '/dev/ttyUSB0'] };
  const optional = { 'x-orion': { optional: ['/dev/dri'] } };

  test('the list of the project or of the service applies, also to a mount', () => {
    const services = {
      tv,
      mounted: { volumes: ['/dev/dri:/dev/dri'] },
      strict: { ...tv, 'x-orion': { optional: [] } },
    };
    const app = appOf(services, optional, clusterWith());
    expect(app.service('tv').devices).toEqual([
      { source: '/dev/dri/renderD128', optional: true },
      { source: '/dev/ttyUSB0' },
    ]);
    expect([app.service('mounted').devices, app.service('mounted').mounts]).toEqual([
      [{ source: '/dev/dri', optional: true }],
      undefined,
    ]);
    expect(missingDevices(app.service('strict'))).toEqual(tv.devices);
  });

  test('an adapted service keeps /dev/dri optional at later starts', () => {
    const first = adapted({ tv });
    expect(missingDevices(first.service('tv'))).toEqual(['/dev/ttyUSB0']);
    expect(appOf({ tv }, {}, clusterWith(first)).service('tv')).toEqual(first.service('tv'));
  });

  test('an optional path is neither needed nor data, and a node that has it is preferred', () => {
    const services = {
      tv: { volumes: ['/mnt/usb/films:/films:ro', '/mnt/usb/new:/new', '/srv/tv:/config'] },
    };
    const usb = { 'x-orion': { optional: ['/mnt/usb'] } };
    const app = appOf(services, usb, clusterWith());
    const spec = app.service('tv');
    expect([requiredPaths(spec), dataMountsOf(spec)]).toEqual([[], ['/srv/tv']]);
    expect(app.data.paths.map(({ path }) => path)).toEqual(['/srv/tv']);
    const paths = reportedPaths(askedPaths(spec), ['present', 'missing']);
    expect(countForgone([{ spec }], { status: { paths } } as Node)).toBe(1);
    expect(appOf(services, {}, clusterWith(app)).service('tv')).toEqual(spec);
    expect(requiredPaths(appOf(services, usb, asDeveloper).service('tv'))).toEqual([
      { path: '/mnt/usb/films' },
    ]);
    expect(() => appOf(services, { 'x-orion': { optional: ['films'] } })).toThrow('absolute path');
  });

  test('a trial runs without an optional device, but not without a required one', () => {
    const obstacleOf = (device: string): string | undefined => {
      const spec = adapted({ tv: { image: 'app:1', devices: [device] } }).service('tv');
      const services = [{ metadata: { name: 'tv', labels: {} }, spec, status: {} } as Service];
      return obstacleToTrial({ services } as never, ['tv']);
    };
    expect(['/dev/dri', '/dev/ttyUSB0'].map(obstacleOf)).toEqual([undefined, 'tv needs a device']);
  });
});

describe('an adoption', () => {
  const updates = { image: 'containrrr/watchtower', volumes: ['/var/run/docker.sock:/var/run/docker.sock'] };
  const services = { web: { image: 'app:1', gpus: 'all', tmpfs: ['/tmp:rw,async'] }, updates };

  test('leaves out Watchtower and shares the GPU, and later starts change neither', () => {
    const first = adapted(services);
    expect([first.edits, first.manifest.services.map(({ name }) => name)]).toEqual([[], ['app-web']]);
    expect(first.service('web').resources.gpuMemory).toBe(2 ** 20);
    const later = appOf(services, {}, clusterWith(first)).manifest.services;
    expect(later.map(({ spec }) => spec)).toEqual([first.service('web')]);
  });

  test('takes a volume in memory as a tmpfs, unless two services share it', () => {
    const top = { volumes: { cache: { driver_opts: { type: 'tmpfs', device: 'tmpfs', o: 'size=1g' } } } };
    const tv = { volumes: ['cache:/cache'] };
    expect(appOf({ tv }, top, clusterWith()).service('tv').container?.tmpfs).toEqual(['/cache:exec,size=1g']);
    expect(appOf({ tv, other: tv }, top, clusterWith()).edits.join()).toContain('mount -t tmpfs');
  });

  test('is not a start, which keeps the GPU as it is written', () => {
    const app = appOf(services, {}, clusterWith());
    expect([app.edits.length, app.service('web').placement.gpus]).toEqual([0, 1]);
  });
});
