// Applies the commands of uploaded and managed certificates.
//
// F1. Chain and private key change in one entry.
// F2. A certificate that a route names cannot be deleted. The controller recreates managed ones.

import type { ApplyResult } from '../../model/command.ts';
import type { ConditionUpdate } from '../../model/conditions.ts';
import type { Condition } from '../../model/metadata.ts';
import type { Certificate } from '../../model/objects.ts';
import { certificateSecret, localCasSecret } from '../../model/security/own-secrets.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import { unopenable } from '../../server/state/apply/secret.ts';
import {
  type CommandOf,
  notFound,
  refused,
  refusedInUse,
  stale,
  unmetPrecondition,
} from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { certificateLimits } from './limits.ts';
import type { CertificateCommand } from './schema.ts';

export const certificateState = {
  appliers: {
    'certificate.put': putCertificate,
    'certificate.delete': deleteCertificate,
    'certificate.dropLocalCas': dropLocalCas,
    'certificate.want': wantCertificate,
    'certificate.report': reportCertificate,
    'certificate.forget': forgetCertificate,
  },
  roles: {
    'certificate.put': {
      name: 'developer',
      sealed: 'developer',
      hosts: 'developer',
      chain: 'developer',
      notBefore: 'developer',
      notAfter: 'developer',
    },
    'certificate.delete': { name: 'developer' },
    'certificate.dropLocalCas': 'admin',
  },
} satisfies FeatureState<CertificateCommand>;

function putCertificate(overlay: Overlay, command: CommandOf<'certificate.put'>): ApplyResult {
  const { name, sealed, hosts, chain, notBefore, notAfter } = command;
  const unopened = unopenable(overlay, sealed);
  if (unopened !== undefined) return unopened;
  const existing = overlay.get('certificate', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing !== undefined && existing.spec.issuer !== 'file')
    return refused('CONFLICT', ['certificate-managed', name]);
  if (existing === undefined && isFull(overlay)) return tooMany;
  const condition = { type: 'Ready', status: 'True', reason: 'Set', message: 'it came from files' } as const;
  const certificate: Certificate = {
    kind: 'Certificate',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {} }),
    spec: { hosts: [...hosts], issuer: 'file' },
    status: {
      chain,
      conditions: withTimes(overlay, existing, [condition]),
      notAfter,
      notBefore,
    },
  };
  overlay.put('certificate', certificate);
  putKey(overlay, sealed); // F1
  return { kind: 'object', created: existing === undefined, object: certificate };
}

function deleteCertificate(overlay: Overlay, command: CommandOf<'certificate.delete'>): ApplyResult {
  const { name } = command;
  const existing = overlay.get('certificate', name);
  if (existing === undefined) return notFound('Certificate', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const routes = overlay.routes().filter(({ spec }) => spec.tls === name);
  const inUse = refusedInUse(existing, routes); // F2
  if (inUse !== undefined) return inUse;
  drop(overlay, existing);
  return { kind: 'deleted' };
}

/** An order that an old CA is signing meanwhile has lost its certificate, so its report is refused. */
function dropLocalCas(overlay: Overlay): ApplyResult {
  const keys = overlay.security.secret(localCasSecret);
  if (keys !== undefined) overlay.security.delete(keys);
  for (const certificate of overlay.all('certificate'))
    if (certificate.spec.issuer === 'local') drop(overlay, certificate);
  return { kind: 'done' };
}

function wantCertificate(overlay: Overlay, command: CommandOf<'certificate.want'>): ApplyResult {
  const { name, host, issuer } = command;
  if (overlay.get('certificate', name) !== undefined) return stale(`there is a certificate "${name}"`);
  if (isFull(overlay)) return tooMany;
  const message = 'it was not asked for yet';
  const condition = { type: 'Ready', status: 'False', reason: 'Pending', message } as const;
  const certificate: Certificate = {
    kind: 'Certificate',
    metadata: overlay.metadata({ name, labels: {} }),
    spec: { hosts: [host], issuer },
    status: { conditions: withTimes(overlay, undefined, [condition]) },
  };
  overlay.put('certificate', certificate);
  return { kind: 'object', created: true, object: certificate };
}

function reportCertificate(overlay: Overlay, command: CommandOf<'certificate.report'>): ApplyResult {
  const { name, uid, status, conditions, sealed } = command;
  const existing = overlay.get('certificate', name);
  if (existing?.metadata.uid !== uid) return stale(`the certificate "${name}" is another one`);
  if (sealed !== undefined) {
    const unopened = unopenable(overlay, sealed);
    if (unopened !== undefined) return unopened;
    putKey(overlay, sealed); // F1
  }
  const certificate: Certificate = {
    ...existing,
    status: { ...status, conditions: withTimes(overlay, existing, conditions) },
  };
  overlay.put('certificate', certificate);
  return { kind: 'object', created: false, object: certificate };
}

function forgetCertificate(overlay: Overlay, command: CommandOf<'certificate.forget'>): ApplyResult {
  const existing = overlay.get('certificate', command.name);
  if (existing?.metadata.uid !== command.uid)
    return stale(`the certificate "${command.name}" is another one`);
  drop(overlay, existing);
  return { kind: 'deleted' };
}

const tooMany = refused('CONFLICT', ['too-many-certificates', certificateLimits.certificatesMax]);

const isFull = (overlay: Overlay): boolean =>
  overlay.sizeBefore('certificate') >= certificateLimits.certificatesMax;

const putKey = (overlay: Overlay, sealed: SealedSecret): void =>
  overlay.security.put({ kind: 'SealedSecret', ...sealed });

function drop(overlay: Overlay, certificate: Certificate): void {
  overlay.delete(certificate);
  const key = overlay.security.secret(certificateSecret(certificate.metadata.name));
  if (key !== undefined) overlay.security.delete(key);
}

/** A condition whose status is as before keeps its time. */
function withTimes(
  { time }: Overlay,
  existing: Certificate | undefined,
  conditions: readonly ConditionUpdate[],
): Condition[] {
  return conditions.map((condition) => {
    const before = existing?.status.conditions.find(({ type }) => type === condition.type);
    const since = before?.status === condition.status ? before.lastTransitionTime : time;
    return { ...condition, lastTransitionTime: since };
  });
}
