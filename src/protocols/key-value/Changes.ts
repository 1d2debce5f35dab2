/**
 * What an executed command has changed in the store.
 *
 * @since 0.2.0
 */
import type { Command, Result } from "./KeyValue.js"

/**
 * @since 0.2.0
 * @category models
 */
export type Event =
  | { readonly _tag: "Put"; readonly key: string; readonly value: string }
  | { readonly _tag: "Delete"; readonly key: string }

/**
 * Returns the changes of a command, in their order.
 *
 * @since 0.2.0
 * @category semantics
 */
export const eventsOf = (command: Command, { applied, leased, transacted }: Result): ReadonlyArray<Event> => {
  if (!applied) return []
  switch (command._tag) {
    case "Put":
      return [command]
    case "Delete":
      return [command]
    case "CompareAndSet":
      return [{ _tag: "Put", key: command.key, value: command.to }]
    case "Lease":
      return typeof leased === "object" ? leased.ended.map((key) => ({ _tag: "Delete", key })) : []
    case "Transact": {
      if (transacted === undefined || typeof transacted === "string") return []
      const operations = (transacted.succeeded ? command.success : command.failure) ?? []
      return operations.flatMap((one, i): ReadonlyArray<Event> => {
        const result = transacted.results[i]
        const isDeleted = result?._tag === "Delete" && result.existed
        return one._tag === "Put" || (one._tag === "Delete" && isDeleted) ? [one] : []
      })
    }
  }
}
