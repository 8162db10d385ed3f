/** Reads the SDK's default connection string from the environment. */
let hasWarned = false;

/** Returns FULCRUM_URL. Warns once per process if the CLI would choose FULCRUM_CLUSTER instead. */
export function environmentUrl(): string | undefined {
  const url = process.env['FULCRUM_URL']?.trim() || undefined;
  if (url !== undefined && process.env['FULCRUM_CLUSTER'] && !hasWarned) {
    hasWarned = true;
    process.emitWarning(
      'FULCRUM_URL and FULCRUM_CLUSTER are both set. The SDK uses FULCRUM_URL, but the fulcrum command uses FULCRUM_CLUSTER. Unset one of them.',
      { code: 'FULCRUM_AMBIGUOUS_CLUSTER' },
    );
  }
  return url;
}
