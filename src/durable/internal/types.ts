/** The interfaces of declarations, for the runtime. */
export type { TransactionOutcomes } from "../../declare/internal/transactions.js"
export type * from "../../declare/internal/types.js"
