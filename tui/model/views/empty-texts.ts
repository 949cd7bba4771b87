// The texts of empty lists whose objects the dashboard adds with a form. A terminal needs a command or a manifest for that.

import type { KindName } from '../../../src/views/model/refs.ts';

export const emptyTexts: Readonly<Partial<Record<KindName, string>>> = {
  Route: 'no routes: list them in orion.yaml',
  Service: 'no services: orion apply -f orion.yaml',
  Job: 'no jobs: list them under jobs in orion.yaml',
  Setting: 'no settings: orion setting set NAME',
  Address: 'no shared address: `orion address set ADDRESS` adds one',
  Alert: 'no alerts: add spec.channels to a manifest for the built-in ones, spec.alerts for rules',
  Silence: 'no silences: `orion silence NAME --for 2h` adds one',
  Certificate: 'no certificates: a route with "tls: auto" gets one',
  Channel: 'no channels: add spec.channels to a manifest',
  Repository: 'no repositories: `orion git follow NAME URL` adds one',
  BackupTarget: 'no backup targets: `orion target add NAME REPOSITORY` adds one',
  Volume: 'no volumes: "mounts: [{ volume: NAME }]" in a service creates one',
};
