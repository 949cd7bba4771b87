// The outbox: collects effects for the driver until the next `takeReady`.

import type {
  ChangeOutcome,
  LoadRequest,
  Message,
  ProposalOutcome,
  ReadOutcome,
  Ready,
  Snapshot,
  SnapshotRequest,
  TransferOutcome,
} from './types.ts';

export class Outbox {
  #messages: Message[] = [];
  #loads: LoadRequest[] = [];
  #snapshots: SnapshotRequest[] = [];
  #discard: Snapshot[] = [];
  #proposals: ProposalOutcome[] = [];
  #changes: ChangeOutcome[] = [];
  #transfers: TransferOutcome[] = [];
  #reads: ReadOutcome[] = [];

  get isEmpty(): boolean {
    const outcomes =
      this.#proposals.length + this.#changes.length + this.#transfers.length + this.#reads.length;
    const work = this.#messages.length + this.#loads.length + this.#snapshots.length + this.#discard.length;
    return outcomes + work === 0;
  }

  send(message: Message): void {
    this.#messages.push(message);
  }

  load(request: LoadRequest): void {
    this.#loads.push(request);
  }

  askForSnapshot(request: SnapshotRequest): void {
    this.#snapshots.push(request);
  }

  discard(snapshot: Snapshot): void {
    this.#discard.push(snapshot);
  }

  replyToProposal(outcome: ProposalOutcome): void {
    this.#proposals.push(outcome);
  }

  replyToChange(outcome: ChangeOutcome): void {
    this.#changes.push(outcome);
  }

  replyToTransfer(outcome: TransferOutcome): void {
    this.#transfers.push(outcome);
  }

  replyToRead(outcome: ReadOutcome): void {
    this.#reads.push(outcome);
  }

  /** Empties the outbox into a `Ready`, together with the effects of the log. */
  take(persist: Ready['persist'], apply: Ready['apply']): Ready {
    const effects = {
      messages: this.#messages,
      loads: this.#loads,
      snapshots: this.#snapshots,
      discard: this.#discard,
      proposals: this.#proposals,
      changes: this.#changes,
      transfers: this.#transfers,
      reads: this.#reads,
      persist,
      apply,
    };
    this.#messages = [];
    this.#loads = [];
    this.#snapshots = [];
    this.#discard = [];
    this.#proposals = [];
    this.#changes = [];
    this.#transfers = [];
    this.#reads = [];
    return effects;
  }
}
