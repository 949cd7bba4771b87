// The header Accept-Encoding.

export const acceptsGzip = (accepted: string | undefined): boolean =>
  accepted !== undefined && /(?:^|[, ])gzip(?! *; *q=0(?:\.0*)?(?:$|[, ]))/i.test(accepted);
