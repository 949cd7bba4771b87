// The leader's controller that orders and renews managed certificates.
// Owns: which orders are in flight. Does not own: which steps are due (plan.ts), signing (signer.ts).
//
// C1. The state has everything that the next leader needs. An unfinished order is placed again.
// C2. One order at a time per certificate, and `certificateLimits.ordersMax` in total.
// C3. A valid certificate stays in use until it is replaced, whatever fails.
// C4. Failed orders are retried with back-off (failures.ts). A change of the options resets it.

import { isOrionError, messageOf, OrionError, passingCodes } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import { type ConditionUpdate, restated } from '../../model/conditions.ts';
import type { Condition } from '../../model/metadata.ts';
import { acmeSetting, orderedType } from '../../model/network/acme-options.ts';
import { dnsSetting } from '../../model/network/dns-zones.ts';
import type { Certificate } from '../../model/objects.ts';
import { certificateSecret } from '../../model/security/own-secrets.ts';
import type { Controller, Propose } from '../../server/control/leader-loop.ts';
import type { KeptTexts } from '../../server/security/kept-texts.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { factsOfChain } from './certificate-files.ts';
import { explained, retryInMs } from './failures.ts';
import { certificateLimits } from './limits.ts';
import { isBehindOwnProxy } from './own-proxy.ts';
import { type Step, stepsFor } from './plan.ts';
import { RenewalChecks, type RenewalChecksOptions } from './renewal-checks.ts';
import { Signer, type SignerOptions } from './signer.ts';

type Status = Omit<Certificate['status'], 'conditions'>;
export interface CertificateControllerOptions extends SignerOptions, RenewalChecksOptions {
  readonly view: Pick<View, 'settings' | 'table'>;
  readonly texts: Pick<KeptTexts, 'isReady' | 'open' | 'seal'>;
  readonly propose: Propose;
}

interface Run {
  readonly term: number;
  readonly end: AbortController;
  /** Certificates with a command or an order in flight (C2). */
  readonly busy: Set<string>;
  /** Certificates whose back-off was reset by a change of the options (C4). */
  readonly eager: Set<string>;
  checks: RenewalChecks;
  /** Orders and checks in flight. */
  orders: number;
  hasChanged: boolean;
  plannedMs: number;
}

/** Apply refused a command: the certificate was deleted meanwhile, or the cluster's keys were rotated. */
class Refused extends OrionError {}

const planEveryMs = 5_000;
const proposeAgainMs = 1_000;
const refusedWaitMs = 60_000;

export class CertificateController implements Controller {
  readonly #options: CertificateControllerOptions;
  #run: Run | undefined;
  readonly #signer: Signer;

  constructor(options: CertificateControllerOptions) {
    this.#options = options;
    this.#signer = new Signer(options);
  }

  start(term: number): void {
    this.stop();
    this.#run = {
      term,
      end: new AbortController(),
      busy: new Set(),
      eager: new Set(),
      checks: new RenewalChecks(this.#options),
      orders: 0,
      hasChanged: true,
      plannedMs: 0,
    };
  }

  stop(): void {
    this.#run?.end.abort();
    this.#run = undefined;
  }

  onChanges(changes: readonly RowChange[]): void {
    const run = this.#run;
    if (run === undefined) return;
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind === 'Route' || row?.kind === 'Certificate') run.hasChanged = true;
      if (row?.kind === 'Certificate' && after === undefined) run.checks.forget(row.metadata.name);
      if (row?.kind === 'Setting' && [acmeSetting, dnsSetting].includes(row.metadata.name)) {
        run.hasChanged = true;
        run.checks = new RenewalChecks(this.#options);
        for (const { metadata, status } of this.#options.view.table('certificate').values())
          if (status.attempts !== undefined) run.eager.add(metadata.name);
      }
    }
  }

  tick(): void {
    const run = this.#run;
    const { view, texts, wallMs } = this.#options;
    const nowMs = wallMs();
    if (run === undefined || (!run.hasChanged && Math.abs(nowMs - run.plannedMs) < planEveryMs)) return;
    run.hasChanged = false;
    run.plannedMs = nowMs;
    const certificates = [...view.table('certificate').values()];
    const routes = [...view.table('route').values()];
    if (certificates.length + routes.length === 0 || !texts.isReady) return;
    const asked = certificates.map((one) => (run.eager.has(one.metadata.name) ? withoutWait(one) : one));
    const isCheckDue = (one: Certificate): boolean => run.checks.isDue(one);
    for (const step of stepsFor({ certificates: asked, routes, isCheckDue, nowMs }))
      if (step.kind !== 'order' || !isBehindOwnProxy(step.certificate, view)) this.#begin(run, step);
  }

  #begin(run: Run, step: Step): void {
    const name = step.kind === 'want' ? step.name : step.certificate.metadata.name;
    const callsCa = step.kind === 'order' || step.kind === 'check';
    if (run.busy.has(name) || (callsCa && run.orders >= certificateLimits.ordersMax)) return;
    run.busy.add(name);
    if (callsCa) run.orders += 1;
    const { log, wait } = this.#options;
    void this.#execute(run, step)
      .catch(async (error: unknown) => {
        if (run.end.signal.aborted || isOrionError(error, 'STALE')) return;
        log({ certificate: name, error: messageOf(error) }, 'cannot update a certificate');
        await wait(refusedWaitMs, run.end.signal).catch(() => undefined);
      })
      .finally(() => {
        run.busy.delete(name);
        if (callsCa) run.orders -= 1;
        run.hasChanged = true;
      });
  }

  async #execute(run: Run, step: Step): Promise<void> {
    const fence = { term: run.term };
    switch (step.kind) {
      case 'want':
        await this.#propose(run, { ...step, kind: 'certificate.want', fence });
        break;
      case 'forget': {
        const { name, uid } = step.certificate.metadata;
        await this.#propose(run, { kind: 'certificate.forget', fence, name, uid });
        break;
      }
      case 'use': {
        const { unusedSince: _, conditions, ...status } = step.certificate.status;
        const since = step.unusedSince === undefined ? {} : { unusedSince: step.unusedSince };
        await this.#report(run, step.certificate, { ...status, ...since }, conditions);
        break;
      }
      case 'check': {
        const { retryAt: _, conditions, ...status } = step.certificate.status;
        const renewMs = await run.checks.check(step.certificate);
        if (renewMs !== undefined)
          await this.#report(run, step.certificate, { ...status, renewAt: timeOf(renewMs) }, conditions);
        break;
      }
      case 'order':
        await this.#order(run, step.certificate);
        break;
    }
  }

  async #order(run: Run, certificate: Certificate): Promise<void> {
    const { wallMs, texts } = this.#options;
    const { metadata, spec, status } = certificate;
    const [host = ''] = spec.hosts;
    run.eager.delete(metadata.name);
    const { chain, notBefore, notAfter, renewAt, attempts = 0 } = status;
    const valid: Status = chain === undefined ? {} : { chain, notBefore, notAfter }; // C3
    try {
      const told = { ...valid, ...attemptsOf(status), ...(renewAt !== undefined && { renewAt }) };
      const signed = await this.#signer.sign(certificate, {
        term: run.term,
        signal: run.end.signal,
        propose: (body) => this.#propose(run, body),
        tell: (asked) => this.#report(run, certificate, { ...told, ...asked }, status.conditions),
      });
      const { notBefore: from, notAfter: to } = factsOfChain(signed.chain);
      const message = `it is valid until ${to.slice(0, 10)}`;
      const next = {
        chain: signed.chain,
        notBefore: from,
        notAfter: to,
        retryAt: timeOf(wallMs() + (Date.parse(to) - Date.parse(from)) / 3),
      };
      const conditions = [
        { type: 'Ready', status: 'True', reason: 'Issued', message } as const,
        {
          type: orderedType,
          status: 'True',
          reason: 'Issued',
          message: 'the last order was signed',
        } as const,
      ];
      const sealed = texts.seal(certificateSecret(metadata.name), signed.privateKey);
      await this.#report(run, certificate, next, conditions, sealed);
    } catch (error) {
      if (run.end.signal.aborted || error instanceof Refused) throw error; // C1
      const nowMs = wallMs();
      const message = `no certificate for ${host}: ${explained(error, host)}`;
      const retryAt = timeOf(nowMs + retryInMs(attempts + 1, error));
      const isValid = notAfter !== undefined && Date.parse(notAfter) > nowMs;
      const ready: ConditionUpdate = isValid
        ? {
            type: 'Ready',
            status: 'True',
            reason: 'Issued',
            message: `it is valid until ${notAfter.slice(0, 10)}`,
          }
        : {
            type: 'Ready',
            status: 'False',
            reason: chain === undefined ? 'OrderFailed' : 'Expired',
            message,
          };
      const ordered: ConditionUpdate = {
        type: orderedType,
        status: 'False',
        reason: 'OrderFailed',
        message,
      };
      await this.#report(run, certificate, { ...valid, attempts: attempts + 1, retryAt }, [ready, ordered]);
    }
  }

  async #report(
    run: Run,
    { metadata: { name, uid } }: Certificate,
    status: Status,
    conditions: readonly (Condition | ConditionUpdate)[],
    sealed?: ReturnType<KeptTexts['seal']>,
  ): Promise<void> {
    await this.#propose(run, {
      kind: 'certificate.report',
      fence: { term: run.term },
      name,
      uid,
      status,
      conditions: conditions.map(restated),
      ...(sealed !== undefined && { sealed }),
    });
  }

  /** Retries until the term ends, so that an issued certificate is not lost. Every command here is idempotent. */
  async #propose(run: Run, body: CommandBody): Promise<void> {
    const { propose, wait } = this.#options;
    const { signal } = run.end;
    for (;;) {
      signal.throwIfAborted();
      try {
        const { result } = await propose(run.term, body);
        if (result.kind === 'refused') throw new Refused(result.code, result.message);
        return;
      } catch (error) {
        if (!isOrionError(error, ...passingCodes)) throw error;
      }
      await wait(proposeAgainMs, signal);
    }
  }
}

function withoutWait(certificate: Certificate): Certificate {
  const { retryAt: _, ...status } = certificate.status;
  return { ...certificate, status };
}

const attemptsOf = ({ attempts }: Status): Pick<Status, 'attempts'> =>
  attempts === undefined ? {} : { attempts };

const timeOf = (ms: number): string => new Date(ms).toISOString();
