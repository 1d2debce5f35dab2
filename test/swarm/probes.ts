/** Decorators of the services of a node. They notice its delicate moments, and drop oversized messages and floods. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../src/core/NodeId.js"
import { encodeSync } from "../../src/network/Codec.js"
import type { JoinOptions, NetworkService } from "../../src/network/Network.js"
import { MessagePart } from "../../src/services/consensus/internal/replica/algorithms/messageParts.js"
import { PieceSent } from "../../src/services/consensus/internal/replica/disk/messages.js"
import { Report } from "../../src/services/consensus/internal/replica/divergence/messages.js"
import { SnapshotOffered } from "../../src/services/consensus/internal/replica/repair/messages.js"
import { PagesSent, PartSent } from "../../src/services/consensus/internal/replica/snapshot/pageMessages.js"
import type { Pages } from "../../src/storage/Pages.js"
import type { Journal, StorageService } from "../../src/storage/Storage.js"

export const moments = [
  "snapshot transfer",
  "paged transfer",
  "transfer of a page in parts",
  "transfer of a state on disk",
  "write after a transfer",
  "view change in parts",
  "offer for a repair",
  "comparison of states",
  "snapshot in pages",
  "deletion of pages",
  "checkpoint"
] as const

export type Moment = (typeof moments)[number]

/** `peer` is the sender of the message that begins the moment. */
type Notice = (moment: Moment, peer?: string) => void

const momentOf = (message: unknown): Moment | undefined => {
  if (message instanceof PagesSent) return "paged transfer"
  if (message instanceof PartSent) return "transfer of a page in parts"
  if (message instanceof PieceSent) return "transfer of a state on disk"
  if (message instanceof MessagePart) return "view change in parts"
  if (message instanceof SnapshotOffered) return "offer for a repair"
  if (message instanceof Report) return "comparison of states"
  if (typeof message !== "object" || message === null || !("_tag" in message)) return undefined
  if (message._tag === "Open" && "message" in message) return momentOf(message.message) // of PBFT
  return message._tag === "SnapshotChunk" || message._tag === "Image" ? "snapshot transfer" : undefined
}

/** A message above `maxMessageBytes` is dropped, as by the TCP network. */
export const probedNetwork = (
  network: NetworkService,
  maxMessageBytes: number | undefined,
  notice: Notice,
  onOversized: (bytes: number) => void,
  admits: () => boolean = () => true
): NetworkService => ({
  ...network,
  maxMessageBytes,
  join: <M>(options: JoinOptions<M>) => {
    const joining = network.join<M>({
      ...options,
      receive: (from, message) => {
        const moment = momentOf(message)
        if (moment !== undefined) notice(moment, from)
        options.receive(from, message)
      }
    })
    return Effect.map(joining, (endpoint) => ({
      ...endpoint,
      send: (to: NodeId, message: M) => {
        if (!admits()) return
        const bytes = maxMessageBytes === undefined ? 0 : sizeOf(options, message)
        if (bytes <= (maxMessageBytes ?? 0) || to === options.node) return endpoint.send(to, message)
        onOversized(bytes)
        options.onDrop?.(to, message, "oversized")
      }
    }))
  }
})

const sizeOf = <M>({ codec }: JoinOptions<M>, message: M): number => {
  try {
    return encodeSync(codec, message).length
  } catch {
    return 0 // the network below refuses it
  }
}

/** `follow` decorates the pages of a journal further. */
export const probedStorage = (
  storage: StorageService,
  notice: Notice,
  follow: (journal: string | undefined, pages: Pages) => Pages
): StorageService => {
  const before = <A, E>(moment: Moment, effect: Effect.Effect<A, E>) =>
    Effect.suspend(() => {
      notice(moment)
      return effect
    })
  const probedPages = (pages: Pages): Pages => ({
    ...pages,
    flush: before("snapshot in pages", pages.flush),
    retain: (roots) => before("deletion of pages", pages.retain(roots))
  })
  return {
    ...storage,
    open: (options) =>
      Effect.map(storage.open(options), (journal): Journal => ({
        ...journal,
        unsafeAppend: (frame, done) => {
          notice("write after a transfer") // only the first one after a transfer counts
          return journal.unsafeAppend(frame, done)
        },
        checkpoint: (bytes, upTo) => before("checkpoint", journal.checkpoint(bytes, upTo)),
        ...journal.pages && { pages: Effect.map(journal.pages, (pages) => probedPages(follow(options.journal, pages))) }
      }))
  }
}
