/**
 * Estimates the size of the log and the snapshot of a replica. The log grows while a large image is made, and a
 * checkpoint would then write it again and save nothing.
 *
 * @internal
 */
import type { Log } from "../../../../../core/Log.js"
import type { Entry } from "../../../../../protocols/replication/Applying.js"
import { sizeOf } from "../../../../../protocols/replication/Applying.js"

interface Durable<C> {
  readonly log: Log<Entry<C>>
  readonly snapshot: { readonly data: Uint8Array } | undefined
}

/** The returned function visits only the entries that were appended after its last call, unless some were removed. */
export const durableSize = <C>(config: { readonly sizeOf: (command: C) => number }) => {
  const sizeOfEntry = sizeOf(config)
  let floor = 0
  let last = 0
  let bytes = 0
  return ({ log, snapshot }: Durable<C>): number => {
    if (log.floor !== floor || log.last < last) {
      floor = last = log.floor
      bytes = 0
    }
    while (last < log.last) bytes += sizeOfEntry(log.at(++last)!)
    return bytes + (snapshot?.data.length ?? 0)
  }
}
