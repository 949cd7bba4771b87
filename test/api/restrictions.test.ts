// The list of `GET /api/restrictions`, and the growth of its cost.

import { expect, test, vi } from 'vitest';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { pastedFormName } from '../../src/model/pasted-form.ts';
import type { Role } from '../../src/model/security/roles.ts';
import type { Restriction } from '../../src/protocol/api/restrictions.ts';
import { restrictionsIn } from '../../src/server/api/resources/restrictions.ts';
import type { Lab } from '../state/lab.ts';
import { secure } from '../state/roles.ts';

/** Each app has a secret, a setting and a Compose file. Only `app0` is privileged. */
function labWith(apps: number): Lab {
  const lab = secure();
  for (let at = 0; at < apps; at += 1) {
    const name = `app${at}`;
    lab.run({
      kind: 'secret.put',
      sealed: { name, version: '1', data: '', key: '', generation: 1 },
      bytes: 1,
    });
    for (const one of [name, pastedFormName(name)]) lab.run({ kind: 'setting.put', name: one, data: 'x' });
    const env = { A: `\${secrets.${name}}`, B: `\${settings.${name}}` };
    const mounts = at === 0 ? [{ source: '/etc', target: '/host' }] : [];
    const spec = { services: [{ name, image: 'app', env, mounts }] };
    const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });
    const manifests = parseManifests(text, 'json');
    expect(lab.run({ kind: 'manifest.apply', manifests, prune: false }).kind).toBe('applied');
  }
  return lab;
}

/** The state changes between all turns, as in a busy cluster. `passes`: how often the turns have read all services. */
function listed(lab: Lab, role: Role): { readonly items: readonly Restriction[]; readonly passes: number } {
  const values = vi.spyOn(lab.state.table('service'), 'values');
  const steps = restrictionsIn(lab.state, role);
  for (let passes = 0; ; lab.noop()) {
    values.mockClear();
    const step = steps.next();
    passes += values.mock.calls.length;
    if (step.done === true) return { items: step.value, passes };
  }
}

test('a developer is kept from a privileged app and from its values, and from no other', () => {
  expect(listed(labWith(2), 'developer').items).toEqual([
    { kind: 'Service', name: 'app0', change: 'admin', place: 'admin' },
    { kind: 'App', name: 'app0', change: 'admin', place: 'admin' },
    { kind: 'Setting', name: 'app0', change: 'admin' },
    { kind: 'Setting', name: pastedFormName('app0'), change: 'admin' },
    { kind: 'Secret', name: 'app0', change: 'admin' },
  ]);
});

test.for(['developer', 'readonly'] as const)(
  'more apps take no more passes over the services: %s',
  (role) => {
    const [few, many] = [listed(labWith(2), role), listed(labWith(20), role)];
    expect(few.passes).toBeGreaterThan(0);
    expect(many.passes).toBe(few.passes);
  },
);
