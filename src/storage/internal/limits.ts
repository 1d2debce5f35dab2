/** The default limits of journals, for files and for memory. */
import { constants } from "node:buffer"
import type { FileOptions, Limits } from "./types.js"

/** A file is read into one buffer, so everything that is written must fit, with its headers. */
export const readableBytes = constants.MAX_LENGTH - 4096

export const limitsOf = (
  { maxCheckpointBytes, maxFrameBytes, maxQueuedBytes }: Omit<FileOptions, "directory" | "segmentBytes">
): Limits => ({
  maxFrameBytes: maxFrameBytes ?? 8 * 1024 * 1024,
  maxQueuedBytes: Math.min(maxQueuedBytes ?? 64 * 1024 * 1024, readableBytes),
  maxCheckpointBytes: Math.min(maxCheckpointBytes ?? readableBytes, readableBytes)
})
