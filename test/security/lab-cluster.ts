// A protected cluster of one peer: real records, certificates and routes over TLS, without a log.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { type Founded, foundCluster } from '../../src/platform/pki/bootstrap.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import type { Issue } from '../../src/platform/pki/issuing.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import type { ControlPlane } from '../../src/server/peer/control-plane.ts';
import { ClusterSecurity } from '../../src/server/security/cluster-security.ts';
import { Registrar } from '../../src/server/security/registrar.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { buildTestApi } from '../api/rig.ts';
import { Lab } from '../state/lab.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

export interface LabCluster {
  readonly lab: Lab;
  readonly founded: Founded;
  /** As people write it down. */
  readonly recoveryKey: string;
  readonly peer: { readonly directory: string; readonly credentials: CredentialFile };
  readonly agent: { readonly directory: string; readonly credentials: CredentialFile };
  readonly security: ClusterSecurity;
  readonly registrar: Registrar;
  readonly controlPlane: ControlPlane;
  /** Of its API. */
  readonly url: string;
  /** By which it issues certificates, in milliseconds since 1970. */
  wallMs: number;
}

export async function labCluster(issue: Issue = issueHere): Promise<LabCluster> {
  const directories = { peer: await tempDirectory(), agent: await tempDirectory() };
  const server = createServer({ minVersion: 'TLSv1.3', requestCert: true, rejectUnauthorized: false });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const recovery = newRecoveryKey();
  const founded = await foundCluster({
    peer: { name: 'pi-1', directory: directories.peer },
    agent: { name: 'pi-1', directory: directories.agent },
    addresses: ['127.0.0.1'],
    api: `127.0.0.1:${port}`,
    recoveryKey: recovery.publicKey,
    nowMs: Date.now(),
    inviteSeconds: 900,
    issue: issueHere,
  });
  const lab = new Lab();
  lab.run(JSON.parse(readFileSync(join(directories.peer, 'first-command.json'), 'utf8')) as CommandBody);
  const url = `http://127.0.0.1:${port}`;
  const controlPlane = Object.assign(new FakeControlPlane(), {
    view: lab.state,
    propose: async (body: CommandBody) => ({ index: lab.state.appliedIndex, result: lab.run(body) }),
    peerApis: () => [url],
  }) as unknown as ControlPlane;
  const credentials = new CredentialFile(directories.peer);
  const security = new ClusterSecurity({ view: lab.state, credentials, peer: 'pi-1' });
  const registrar = new Registrar({
    localCas: () => [],
    controlPlane,
    security,
    wallMs: () => cluster.wallMs,
    renewOwn: async () => {},
    issue,
  });
  const cluster: LabCluster = {
    lab,
    founded,
    recoveryKey: recovery.text,
    peer: { directory: directories.peer, credentials },
    agent: { directory: directories.agent, credentials: new CredentialFile(directories.agent) },
    security,
    registrar,
    controlPlane,
    url,
    wallMs: Date.now(),
  };
  const { app } = buildTestApi({
    controlPlane,
    registrar,
  });
  await app.ready();
  const present = (): void => {
    const { certificates = [], authorities = [], privateKey = '' } = credentials.current ?? {};
    server.setSecureContext({ cert: [...certificates, ...authorities].join('\n'), key: privateKey });
  };
  present();
  credentials.onChange(present);
  server.on('request', (request, response) => app.routing(request, response));
  onTestFinished(async () => {
    server.closeAllConnections();
    server.close();
    await app.close();
  });
  return cluster;
}
