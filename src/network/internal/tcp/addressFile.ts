/**
 * Stores the learned addresses in a file. A node that restarts finds the others even if those of its configuration no
 * longer exist.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { mkdir, open, readFile, rename } from "node:fs/promises"
import { dirname } from "node:path"
import process from "node:process"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { type AddressBook, PeerAddress } from "./addressBook.js"

const Entries = Schema.fromJsonString(
  Schema.Record(Schema.String, Schema.Array(PeerAddress)),
  { space: 2 }
)

/**
 * Empty if the file does not exist yet. A file that cannot be read is reported and ignored, because the node learns the
 * addresses again.
 */
export const read = (file: string): Effect.Effect<ReturnType<AddressBook["entries"]>> =>
  Effect.tryPromise({ try: () => readFile(file, "utf8"), catch: (cause) => cause }).pipe(
    Effect.flatMap(Schema.decodeEffect(Entries)),
    Effect.map((entries) =>
      Object.entries(entries).filter((entry): entry is [NodeId, typeof entry[1]] => isNodeId(entry[0]))
    ),
    Effect.catch((cause) => {
      // ENOTDIR: a part of the path is a file. The storage refuses that with its own message
      return cause instanceof Error && "code" in cause && (cause.code === "ENOENT" || cause.code === "ENOTDIR")
        ? Effect.succeed([])
        : Effect.as(
          ObservedLog.warning(
            `network: ${file} cannot be read, and the addresses in it are learned again: ${firstLine(cause)}`
          ),
          []
        )
    })
  )

const firstLine = (error: unknown): string => String(error).split("\n", 1)[0]!

/** Replaces the text atomically and durably. */
const replace = async (file: string, text: string): Promise<void> => {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
  const draft = await open(`${file}.tmp`, "w", 0o600)
  try {
    await draft.writeFile(text)
    await draft.sync()
  } finally {
    await draft.close()
  }
  await rename(`${file}.tmp`, file)
  if (process.platform === "win32") return // it refuses this sync of a folder
  const folder = await open(dirname(file), "r")
  await folder.sync().finally(() => folder.close())
}

export const write = (file: string, book: AddressBook): Effect.Effect<void> =>
  Effect.suspend(() => Schema.encodeEffect(Entries)(Object.fromEntries(book.entries()))).pipe(
    Effect.flatMap((text) => Effect.tryPromise(() => replace(file, `${text}\n`))),
    Effect.uninterruptible,
    Effect.catch((error) =>
      ObservedLog.warning(
        `network: ${file} cannot be written, so the addresses are lost at the next start: ${String(error)}`
      )
    )
  )
