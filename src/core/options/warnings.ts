/** The SDK's warnings (docs/sdk/transactions.md). */
export type WarningCode = 'FULCRUM_TRANSACTION_POLICY';

/** Called for every occurrence. The implementation suppresses repetitions. */
export type Warn = (code: WarningCode, message: string) => void;
