/** The history in the models of a register. The catalogue records it, and the explorer shows it. */

/** The initial value of a register. */
export const initialValue = ""

/**
 * A completed or open operation, with the number of the last completed operation of each other client when it began.
 */
export interface Operation {
  readonly kind: "put" | "get"
  /** The value that was written or read. */
  readonly value: string | undefined
  readonly seen: { readonly [client: string]: number }
}

/** The completed operations of each client, and the open one. */
export type RegisterHistory = {
  readonly [client: string]: { readonly done: ReadonlyArray<Operation>; readonly open: Operation | undefined }
}
