/** Follows the identities in the journals of a node, so that the operator knows which slips its peers can notice. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../src/core/NodeId.js"
import { type Stored, storedIn } from "../../src/node/internal/identity/formats.js"
import { contains, type Disk, opened } from "../../src/node/internal/identity/rules.js"
import type { Journal, StorageService } from "../../src/storage/Storage.js"

/** By the name of the journal. */
export type Disks = ReadonlyMap<string | undefined, Disk>

export class StoredIdentities {
  private readonly journals = new Map<string | undefined, { stored: Stored | undefined; stats: Journal["stats"] }>()

  follow(storage: StorageService): StorageService {
    return {
      ...storage,
      open: (options) =>
        Effect.map(storage.open(options), (journal): Journal => {
          const known = { stored: storedIn(journal.recovered.frames), stats: journal.stats }
          this.journals.set(options.journal, known)
          const unsafeAppend: Journal["unsafeAppend"] = (frame, done) => {
            const stored = storedIn([frame])
            return journal.unsafeAppend(frame, (error) => {
              if (error === undefined) known.stored = stored ?? known.stored
              done(error)
            })
          }
          return { ...journal, unsafeAppend }
        })
    }
  }

  /** The disks of a start from a copy that is taken now. */
  copy(): Disks {
    return new Map(
      [...this.journals].flatMap(([name, { stats, stored }]) =>
        stored === undefined ? [] : [[name, opened(stored.disk, { id: -1, start: stats().lastSequence })] as const]
      )
    )
  }

  /** Whether this node has stored, for each journal, that a peer has gone beyond a copy. */
  canTell(peer: NodeId, copy: Disks): boolean {
    return [...copy].every(([name, disk]) => {
      const mark = this.journals.get(name)?.stored?.marks.get(peer)
      return mark !== undefined && !contains(disk, mark)
    })
  }
}
