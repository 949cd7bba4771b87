// The form that adds or edits a route. A write fails if another user changed the route meanwhile.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import {
  formOfRoute,
  routablePortsOf,
  type RouteForm as Fields,
  routeManifest,
  targetIn,
} from '../../src/importing/form/route.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import { appNameOf } from '../../src/model/apps.ts';
import type { Route, Service } from '../../src/model/objects.ts';
import { mayChangeApp } from '../actions/abilities.ts';
import { store } from '../live/store.ts';
import { client, useSession } from '../session/session.ts';
import { Form } from '../ui/form.tsx';
import { Close } from '../ui/notices.tsx';
import { Checkbox, Select, Text, type TextProps } from './inputs.tsx';
import { announceSaved } from './saved.ts';

export interface RouteProps {
  /** Undefined for a new one. */
  readonly opened?: Route | undefined;
  /** Offers only its services. */
  readonly app?: string | undefined;
}

export function RouteForm({ opened, app }: RouteProps): VNode {
  const isSecure = useSession().isLocked;
  const services = [...store.world.services.values()]
    .filter((one) => mayChangeApp(appNameOf(one)))
    .filter((one) => routablePortsOf(one).length > 0 && (app ?? appNameOf(one)) === appNameOf(one));
  const [first] = services;
  const [form, setForm] = useState<Fields>(() =>
    formOfRoute(opened?.spec ?? { path: '/', tls: isSecure ? 'auto' : 'off', ...(first && targetIn(first)) }),
  );
  const edit = (change: Partial<Fields>): void => setForm({ ...form, ...change });
  const service = store.world.services.get(form.service ?? '');
  const base = opened ?? service;
  if (base === undefined)
    return (
      <>
        <p>A route leads to the port of a service, and no service that you may change has one.</p>
        <Close />
      </>
    );
  const ports = service === undefined ? [] : routablePortsOf(service);
  const text = (field: 'host' | 'path' | 'allow', props: Omit<TextProps, 'value' | 'onText'>): VNode => (
    <Text {...props} name={field} value={form[field]} onText={(value) => edit({ [field]: value })} />
  );
  const chooseService = (name: string): void => {
    const chosen = store.world.services.get(name);
    edit(chosen === undefined ? { service: name } : targetIn(chosen));
  };
  return (
    <Form verb="Save" progress="Saving…" submit={() => save(form, base)}>
      {text('host', { label: 'Host name', required: opened === undefined, placeholder: 'shop.example.org' })}
      {text('path', { label: 'Path' })}
      {form.service !== undefined && (
        <Select
          label="Service"
          value={form.service}
          options={[...new Set([...services.map(({ metadata }) => metadata.name), form.service])]
            .sort()
            .map((name) => [name, name])}
          onChoice={chooseService}
        />
      )}
      {ports.length > 1 && (
        <Select
          label="Port"
          value={form.port ?? ''}
          options={[
            ...(form.port === undefined ? [['', 'Its default'] as const] : []),
            ...ports.map(({ name, target, port }) => [name, [name, target ?? port].join(' ')] as const),
          ]}
          onChoice={(port) => edit({ port })}
        />
      )}
      {text('allow', {
        label: 'Allowed addresses',
        hint: 'Such as 192.168.1.0/24. Without any, it serves every client.',
      })}
      <Checkbox
        name="tls"
        label={isSecure ? 'Use HTTPS' : 'Use HTTPS, which needs a secure cluster'}
        checked={form.hasTls}
        disabled={!isSecure}
        onChange={(hasTls) => edit({ hasTls })}
      />
      {!['', '/'].includes(form.path.trim()) && (
        <Checkbox
          name="strip"
          label="Remove the path from each request"
          checked={form.strip}
          onChange={(strip) => edit({ strip })}
        />
      )}
    </Form>
  );
}

async function save(form: Fields, base: Route | Service): Promise<void> {
  const manifest = routeManifest(form, base, store.world.objects.Route.keys());
  const condition =
    base.kind === 'Route' ? { ifMatch: base.metadata.resourceVersion } : { ifNoneMatch: true };
  const response = await client
    .apply(JSON.stringify(manifest), { format: 'json', ...condition })
    .catch((error: unknown) => {
      if (!isOrionError(error, 'PRECONDITION_FAILED')) throw error;
      throw new Error('The route has changed meanwhile, so nothing was saved. Open this form again.');
    });
  announceSaved('the route', response);
}
