// Dispatches each command to its apply function.

import type { Command, ApplyResult } from '../../../model/command.ts';
import type { Overlay } from '../overlay.ts';
import { bindAccount, unbindAccount } from './accounts.ts';
import { placeApp } from './app.ts';
import { reportAssignments } from './assignment-report.ts';
import {
  createAssignment,
  createAssignments,
  moveReplica,
  preemptAssignment,
  releaseAssignment,
  stopAssignment,
} from './assignment.ts';
import { unbind } from './binding.ts';
import { recordEvents } from './event.ts';
import { endHook, giveHook, loseHook } from './hooks.ts';
import { placeAttempt } from './job-attempt.ts';
import { cancelRun, expireRun, runJob, setRunWaiting } from './job-run.ts';
import { deleteJob, tickJob } from './job.ts';
import { raiseLevel } from './level.ts';
import {
  addDevice,
  addPhone,
  createInvitation,
  offerPhoneLink,
  revokeDevice,
  useDevice,
  useInvitation,
} from './logins.ts';
import { drainNode, evictReplicas, labelNode, scheduleNode, setDrained, trustNode } from './maintenance.ts';
import { applyManifests } from './manifest.ts';
import { deleteNode, endLeases, registerNode, setNodeState, setUnreachable } from './node.ts';
import { setProxy } from './proxy.ts';
import { applyFeatureCommand, sectionAppliers } from './registry.ts';
import { controlRollout, promoteRollout, revertRollout, setFallback } from './rollout.ts';
import { deleteRoute } from './route.ts';
import { autoscaleService } from './scaling.ts';
import { deleteSecret, keepSecret, putSecret, resealSecrets } from './secret.ts';
import {
  admitMachine,
  createInvite,
  forgetCas,
  bootstrapSecurity,
  joinMachines,
  lockCluster,
  progressPeer,
  removeMachine,
  renewMachine,
  replaceCa,
  restorePeer,
} from './security.ts';
import { deleteService, restartService, scaleService, setServiceConditions, undoService } from './service.ts';
import { endSession } from './session.ts';
import { deleteSetting, putSetting } from './setting.ts';
import { startService, stopService } from './stopping.ts';
import { createToken, deleteToken } from './token.ts';
import { stale } from './validate.ts';
import { setWitness } from './witness.ts';

/** The result of `command`. Its writes are in `overlay`, and are kept unless it is refused. */
export function runCommand(overlay: Overlay, command: Command, term: number): ApplyResult {
  if ('fence' in command && command.fence.term !== term) {
    return stale(['other-term', command.fence.term, term]);
  }
  switch (command.kind) {
    case 'manifest.apply':
      return applyManifests(overlay, command, sectionAppliers);
    case 'leadership.moved':
      return { kind: 'done' };
    case 'service.scale':
      return scaleService(overlay, command);
    case 'service.undo':
      return undoService(overlay, command);
    case 'service.restart':
      return restartService(overlay, command);
    case 'service.stop':
      return stopService(overlay, command);
    case 'service.start':
      return startService(overlay, command);
    case 'service.rollout':
      return controlRollout(overlay, command);
    case 'service.delete':
      return deleteService(overlay, command);
    case 'route.delete':
      return deleteRoute(overlay, command);
    case 'service.conditions':
      return setServiceConditions(overlay, command);
    case 'service.autoscale':
      return autoscaleService(overlay, command);
    case 'rollout.promote':
      return promoteRollout(overlay, command);
    case 'rollout.fallback':
      return setFallback(overlay, command);
    case 'rollout.revert':
      return revertRollout(overlay, command);
    case 'job.run':
      return runJob(overlay, command);
    case 'job.delete':
      return deleteJob(overlay, command);
    case 'job.tick':
      return tickJob(overlay, command);
    case 'run.cancel':
      return cancelRun(overlay, command);
    case 'run.place':
      return placeAttempt(overlay, command);
    case 'run.wait':
      return setRunWaiting(overlay, command);
    case 'run.expire':
      return expireRun(overlay, command);
    case 'setting.put':
      return putSetting(overlay, command);
    case 'setting.delete':
      return deleteSetting(overlay, command);
    case 'secret.put':
      return putSecret(overlay, command);
    case 'secret.delete':
      return deleteSecret(overlay, command);
    case 'secret.reseal':
      return resealSecrets(overlay, command);
    case 'secret.keep':
      return keepSecret(overlay, command);
    case 'session.end':
      return endSession(overlay, command);
    case 'token.create':
      return createToken(overlay, command);
    case 'token.delete':
      return deleteToken(overlay, command);
    case 'device.add':
      return addDevice(overlay, command);
    case 'device.use':
      return useDevice(overlay, command);
    case 'device.revoke':
      return revokeDevice(overlay, command);
    case 'phone.offer':
      return offerPhoneLink(overlay, command);
    case 'phone.add':
      return addPhone(overlay, command);
    case 'account.bind':
      return bindAccount(overlay, command);
    case 'account.unbind':
      return unbindAccount(overlay, command);
    case 'invitation.create':
      return createInvitation(overlay, command);
    case 'invitation.use':
      return useInvitation(overlay, command);
    case 'event.record':
      return recordEvents(overlay, command);
    case 'level.raise':
      return raiseLevel(overlay, command);
    case 'node.register':
      return registerNode(overlay, command);
    case 'node.state':
      return setNodeState(overlay, command);
    case 'node.unreachable':
      return setUnreachable(overlay, command);
    case 'node.endLeases':
      return endLeases(overlay, command);
    case 'node.delete':
      return deleteNode(overlay, command);
    case 'node.schedule':
      return scheduleNode(overlay, command);
    case 'node.drain':
      return drainNode(overlay, command);
    case 'node.label':
      return labelNode(overlay, command);
    case 'node.trust':
      return trustNode(overlay, command);
    case 'node.witness':
      return setWitness(overlay, command);
    case 'node.evict':
      return evictReplicas(overlay, command);
    case 'node.proxy':
      return setProxy(overlay, command);
    case 'node.drained':
      return setDrained(overlay, command);
    case 'assignment.create':
      return createAssignment(overlay, command);
    case 'assignment.createSome':
      return createAssignments(overlay, command);
    case 'assignment.stop':
      return stopAssignment(overlay, command);
    case 'service.unbind':
      return unbind(overlay, command);
    case 'assignment.release':
      return releaseAssignment(overlay, command);
    case 'app.place':
      return placeApp(overlay, command);
    case 'service.move':
      return moveReplica(overlay, command);
    case 'assignment.preempt':
      return preemptAssignment(overlay, command);
    case 'assignment.report':
      return reportAssignments(overlay, command);
    case 'security.found':
      return bootstrapSecurity(overlay, command);
    case 'security.lock':
      return lockCluster(overlay);
    case 'security.rotate':
      return replaceCa(overlay, command);
    case 'security.forget':
      return forgetCas(overlay);
    case 'invite.create':
      return createInvite(overlay, command);
    case 'machine.join':
      return joinMachines(overlay, command);
    case 'machine.admit':
      return admitMachine(overlay, command);
    case 'machine.restore':
      return restorePeer(overlay, command);
    case 'machine.renew':
      return renewMachine(overlay, command);
    case 'machine.progress':
      return progressPeer(overlay, command);
    case 'machine.remove':
      return removeMachine(overlay, command);
    case 'hook.give':
      return giveHook(overlay, command);
    case 'hook.lose':
      return loseHook(overlay, command);
    case 'hook.end':
      return endHook(overlay, command);
    default:
      return applyFeatureCommand(overlay, command);
  }
}
