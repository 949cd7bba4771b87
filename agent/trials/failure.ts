// The errors with which a service ends a trial. Any other error means that the trial could not run.

/** A service does not work. */
export class TrialFailure extends Error {}

/** A sidecar that seems to need the internet (sidecars.ts). */
export class SidecarFailure extends Error {
  readonly service: string;

  constructor(service: string, message: string) {
    super(message);
    this.service = service;
  }
}
