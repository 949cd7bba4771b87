// A feature that is only added to the registry's lists gets its commands, its manifest section, its refusals and its authorization.

import { expect, test, vi } from 'vitest';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { Lab } from './lab.ts';

vi.mock('../../src/model/features.ts', async (original) => {
  const { z } = await import('zod');
  const schema = z.array(z.strictObject({ name: z.string(), text: z.string() }));
  const bannerModel = {
    commands: { 'banner.put': 3 },
    sections: { banners: { kind: 'Setting', schema } },
    refusals: { 'banner-global': (name: string) => `The banner ${name} is global.` },
  };
  return { ...(await original<object>()), bannerModel };
});

vi.mock('../../src/server/state/features.ts', async (original) => {
  const { putSetting } = await import('../../src/server/state/apply/setting.ts');
  const put = (overlay: never, { name, text }: { name: string; text: string }) =>
    putSetting(overlay, { kind: 'setting.put', name, data: text } as never);
  const banners = (overlay: never, { manifests }: { manifests: { sections?: { banners: never[] } }[] }) => {
    const results = manifests
      .flatMap(({ sections }) => sections?.banners ?? [])
      .map((one) => put(overlay, one));
    return results.find(({ kind }) => kind === 'refused') ?? { kind: 'applied', changes: [] };
  };
  const bannerState = {
    appliers: { 'banner.put': put },
    sections: { banners },
    roles: {
      'banner.put': {
        name: ({ name }: { name: string }) => (name === 'motd' ? ['banner-global', name] : undefined),
        text: 'developer',
      },
    },
  };
  return { ...(await original<object>()), bannerState };
});

const parse = (banners: string) =>
  parseManifests(
    `{ apiVersion: orion/v1, kind: Config, metadata: { name: site }, spec: { banners: ${banners} } }`,
    'yaml',
  );

function secureLab(): Lab {
  const lab = new Lab();
  const authority = { certificate: '', fingerprint: '', expires: '' };
  const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
  lab.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
  return lab;
}

test('its manifest section is validated and is applied', () => {
  expect(() => parse('[{ name: motd }]')).toThrow(expect.objectContaining({ code: 'INVALID' }));
  const manifests = parse('[{ name: motd, text: hello }]');
  const lab = secureLab();
  expect(lab.run({ kind: 'manifest.apply', manifests, prune: false }).kind).toBe('applied');
  expect(lab.state.settings.get('motd')?.spec.data).toBe('hello');
});

test('its commands are applied, and it can reserve some for admins', () => {
  const lab = secureLab();
  const origin = { actor: 'dev', agent: '', from: '', method: 'PUT', path: '/', role: 'developer' } as const;
  const put = (name: string) =>
    lab.entry({ kind: 'banner.put', name, text: 'hello' } as never, { ...origin, operation: name }).result;
  expect(put('motd')).toMatchObject({
    kind: 'refused',
    code: 'FORBIDDEN',
    message: 'The banner motd is global.',
  });
  expect(put('shop')).toMatchObject({ kind: 'object' });
  expect([...lab.state.settings.values()].map(({ metadata }) => metadata.name)).toEqual(['shop']);
});
